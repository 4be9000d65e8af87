/* SPDX-License-Identifier: Apache-2.0 */
/*
 * web_encodings.c: maps labels to encodings, and converts text.
 *
 * On the web, many labels stand for a superset of the encoding that iconv knows by that name: big5
 * includes HKSCS, and iso-8859-1 is Windows-1252.
 */
#include "services/web/search/web_encodings.h"

#include <iconv.h>

#include "engine/base/ascii.h"
#include "engine/formats/tabular/text_decoder.h"

/* The labels of section 4.2, between spaces. "replacement" is left out: it decodes nothing. */
static const char *const web_encodings[][2] = {
    {"UTF-8", " utf-8 utf8 unicode-1-1-utf-8 unicode11utf8 unicode20utf8 x-unicode20utf8 "},
    {"CP1252", " windows-1252 ansi_x3.4-1968 ascii cp1252 cp819 csisolatin1 ibm819 iso-8859-1 "
               "iso-ir-100 iso8859-1 iso88591 iso_8859-1 iso_8859-1:1987 l1 latin1 us-ascii "
               "x-cp1252 x-user-defined "},
    {"IBM866", " ibm866 866 cp866 csibm866 "},
    {"ISO-8859-2", " iso-8859-2 csisolatin2 iso-ir-101 iso8859-2 iso88592 iso_8859-2 "
                   "iso_8859-2:1987 l2 latin2 "},
    {"ISO-8859-3", " iso-8859-3 csisolatin3 iso-ir-109 iso8859-3 iso88593 iso_8859-3 "
                   "iso_8859-3:1988 l3 latin3 "},
    {"ISO-8859-4", " iso-8859-4 csisolatin4 iso-ir-110 iso8859-4 iso88594 iso_8859-4 "
                   "iso_8859-4:1988 l4 latin4 "},
    {"ISO-8859-5", " iso-8859-5 csisolatincyrillic cyrillic iso-ir-144 iso8859-5 iso88595 "
                   "iso_8859-5 iso_8859-5:1988 "},
    {"ISO-8859-6", " iso-8859-6 arabic asmo-708 csiso88596e csiso88596i csisolatinarabic ecma-114 "
                   "iso-8859-6-e iso-8859-6-i iso-ir-127 iso8859-6 iso88596 iso_8859-6 "
                   "iso_8859-6:1987 "},
    {"ISO-8859-7", " iso-8859-7 csisolatingreek ecma-118 elot_928 greek greek8 iso-ir-126 "
                   "iso8859-7 iso88597 iso_8859-7 iso_8859-7:1987 sun_eu_greek "},
    {"ISO-8859-8", " iso-8859-8 csiso88598e csisolatinhebrew hebrew iso-8859-8-e iso-ir-138 "
                   "iso8859-8 iso88598 iso_8859-8 iso_8859-8:1988 visual iso-8859-8-i csiso88598i "
                   "logical "},
    {"ISO-8859-10", " iso-8859-10 csisolatin6 iso-ir-157 iso8859-10 iso885910 l6 latin6 "},
    {"ISO-8859-13", " iso-8859-13 iso8859-13 iso885913 "},
    {"ISO-8859-14", " iso-8859-14 iso8859-14 iso885914 "},
    {"ISO-8859-15", " iso-8859-15 csisolatin9 iso8859-15 iso885915 iso_8859-15 l9 "},
    {"ISO-8859-16", " iso-8859-16 "},
    {"KOI8-R", " koi8-r cskoi8r koi koi8 koi8_r "},
    {"KOI8-U", " koi8-u koi8-ru "},
    {"MACINTOSH", " macintosh csmacintosh mac x-mac-roman "},
    {"CP874", " windows-874 dos-874 iso-8859-11 iso8859-11 iso885911 tis-620 "},
    {"CP1250", " windows-1250 cp1250 x-cp1250 "},
    {"CP1251", " windows-1251 cp1251 x-cp1251 "},
    {"CP1253", " windows-1253 cp1253 x-cp1253 "},
    {"CP1254", " windows-1254 cp1254 csisolatin5 iso-8859-9 iso-ir-148 iso8859-9 iso88599 "
               "iso_8859-9 iso_8859-9:1989 l5 latin5 x-cp1254 "},
    {"CP1255", " windows-1255 cp1255 x-cp1255 "},
    {"CP1256", " windows-1256 cp1256 x-cp1256 "},
    {"CP1257", " windows-1257 cp1257 x-cp1257 "},
    {"CP1258", " windows-1258 cp1258 x-cp1258 "},
    {"MAC-CYRILLIC", " x-mac-cyrillic x-mac-ukrainian "},
    {"GB18030", " gbk chinese csgb2312 csiso58gb231280 gb2312 gb_2312 gb_2312-80 iso-ir-58 x-gbk "
                "gb18030 "},
    {"BIG5-HKSCS", " big5 big5-hkscs cn-big5 csbig5 x-x-big5 "},
    {"EUC-JP", " euc-jp cseucpkdfmtjapanese x-euc-jp "},
    {"ISO-2022-JP-3", " iso-2022-jp csiso2022jp "},
    {"CP932", " shift_jis csshiftjis ms932 ms_kanji shift-jis sjis windows-31j x-sjis "},
    {"CP949", " euc-kr cseuckr csksc56011987 iso-ir-149 korean ks_c_5601-1987 ks_c_5601-1989 "
              "ksc5601 ksc_5601 windows-949 "},
    {"UTF-16BE", " utf-16be unicodefffe "},
    {"UTF-16LE", " utf-16le csunicode iso-10646-ucs-2 ucs-2 unicode unicodefeff utf-16 "}};

const char *sdb__encoding_of_label(const char *label)
{
    const size_t size = strlen(label);

    for (size_t i = 0; size && i < sizeof web_encodings / sizeof *web_encodings; i++)
        for (const char *at = web_encodings[i][1]; (at = strstr(at + 1, label)) != NULL;)
            if (at[-1] == ' ' && at[size] == ' ') return web_encodings[i][0];
    return NULL;
}

static bool is_converter(iconv_t converter) { return (intptr_t)converter != -1; }

/* Encodes one character, and returns the size of the result, or 0. */
static size_t convert_character(iconv_t converter, const void *bytes, size_t size, char out[16])
{
    char copy[4], *from = copy, *to = out;
    size_t room = 16;

    memcpy(copy, bytes, size);
    if (iconv(converter, &from, &size, &to, &room) == (size_t)-1 ||
        iconv(converter, NULL, NULL, &to, &room) == (size_t)-1)
        return 0;
    return (size_t)(to - out);
}

/* The bytes to skip at an invalid sequence. Skipping half a pair would garble what follows. */
static size_t invalid_size(struct text_decoder *decoder, const uint8_t *from, const uint8_t *end)
{
    const char *name = decoder_name(decoder);
    const uint8_t *lead = from;
    uint8_t text[16], *to = text;

    if (!ascii_ncasecmp(name, "utf-32", 6)) return 4;
    if (!ascii_ncasecmp(name, "utf-16", 6)) return 2;
    if (!decoder->name || end - from < 2 || from[1] < 0x80) return 1;
    /* The first byte of a pair is incomplete on its own, and not invalid. */
    return sdb__decoder_run(decoder, &lead, from + 1, false, &to, text + sizeof text) == DECODE_DONE
               ? 2 : 1;
}

sdb_status sdb__encoding_decode(sdb_slice bytes, const char *encoding, struct text_writer *out)
{
    const uint8_t *from = bytes.data, *const end = from + bytes.size;
    struct text_decoder decoder = {0};

    TRY(sdb__decoder_open(&decoder, encoding));
    for (enum decode_result result = DECODE_FULL; result != DECODE_DONE;) {
        uint8_t chunk[16384], *to = chunk;

        result = sdb__decoder_run(&decoder, &from, end, true, &to, chunk + sizeof chunk);
        sdb__write_bytes(out, chunk, (size_t)(to - chunk));
        if (result != DECODE_INVALID) continue;
        const size_t skipped = invalid_size(&decoder, from, end);

        write_text(out, "\xef\xbf\xbd");
        if ((size_t)(end - from) < skipped) break;
        from += skipped;
    }
    sdb__decoder_close(&decoder);
    return SDB_OK;
}

/* A character that the encoding lacks becomes a numeric character reference, as in a form. */
sdb_status sdb__encoding_escape_queries(sdb_slice links, const char *encoding,
                                        struct text_writer *out)
{
    iconv_t converter = iconv_open(encoding, "UTF-8");
    const char *text = links.data;
    bool is_query = false, is_fragment = false;

    if (!is_converter(converter)) return FAIL(SDB_INVALID, "unknown charset %s", encoding);
    for (size_t at = 0, size; at < links.size; at += size) {
        uint32_t code = 0;
        char bytes[16];
        size_t length;

        size = utf8_decode(text + at, links.size - at, &code);
        size += !size;
        is_fragment = text[at] && (is_fragment || text[at] == '#');
        is_query = text[at] && !is_fragment && (is_query || text[at] == '?');
        if (!is_query || size == 1) {
            sdb__write_bytes(out, text + at, size);
            continue;
        }
        length = convert_character(converter, text + at, size, bytes);
        if (length) sdb__write_percent(out, bytes, length, "");
        else sdb__write_format(out, "%%26%%23%u%%3B", (unsigned)code);
    }
    (void)iconv_close(converter);
    return out->failed ? SDB_NOMEM : SDB_OK;
}
