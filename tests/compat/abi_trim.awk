# SPDX-License-Identifier: Apache-2.0
# abi_trim.awk BASELINE CURRENT: prints CURRENT (abidw's XML) without the fields that were appended
# to size-prefixed structs, so that abidiff reports every other change to them. (abidiff's own
# suppression rule for appended fields hides too much.)
#
# A struct is size-prefixed if its first field is `size`. A field counts as appended if it begins at
# or after the struct's old size: an old caller may leave garbage in trailing padding.
#
# Exits with status 1 if a field of BASELINE is gone. abidiff accepts a renamed field, but the
# source of a program would no longer compile.

function attribute(name) {
    if (!match($0, " " name "='[^']*'")) return ""
    return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 4)
}

/<class-decl / { struct = attribute("name"); bits = attribute("size-in-bits") }
/<data-member / { offset = attribute("layout-offset-in-bits") + 0; in_member = 1 }
{ field = (in_member && /<var-decl /) ? struct "." attribute("name") : "" }
/<\/data-member>/ { in_member = 0 }

NR == FNR {
    if (field != "") missing[field] = 1
    if (field == struct ".size" && offset == 0) old_bits[struct] = bits + 0
    next
}

field != "" { delete missing[field] }
/<class-decl / && (struct in old_bits) && bits + 0 > old_bits[struct] {
    sub(/size-in-bits='[0-9]*'/, "size-in-bits='" old_bits[struct] "'")
}
/<data-member / { appended = (struct in old_bits) && offset >= old_bits[struct] }
!appended { print }
/<\/data-member>/ { appended = 0 }

END {
    for (field in missing) {
        print "removed or renamed: field " field >"/dev/stderr"
        failed = 1
    }
    exit failed
}
