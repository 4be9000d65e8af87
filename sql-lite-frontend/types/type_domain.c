/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_domain.c: domains, which are declared types that do not change how a value is stored or
 * compared, but which functions can tell apart (typing.h).
 *
 * A domain is a flag in the static type, and follows a value from its column through expressions
 * and into CREATE TABLE AS. The list is the same in every build: a table that is derived in a build
 * without the domain's functions must keep its meaning.
 */
#include <string.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/typing.h"

static const struct domain {
    const char *name;
    uint8_t flag; /* one of TYPE_DOMAINS */
} domains[] = {{"geography", TYPE_GEOGRAPHY}};

enum { DOMAIN_COUNT = sizeof domains / sizeof *domains };

uint8_t sdb__domain_of(const char *declared)
{
    for (const struct domain *d = domains; declared && d < domains + DOMAIN_COUNT; d++) {
        const size_t size = ascii_to_lower(*declared) == *d->name ? strlen(d->name) : 0;

        if (size && ascii_ncasecmp(declared, d->name, size) == 0 &&
            strchr("( \t\r\n", declared[size]))
            return d->flag;
    }
    return 0;
}

const char *sdb__domain_name(struct strict type)
{
    for (const struct domain *d = domains; d < domains + DOMAIN_COUNT; d++)
        if (type.flags & d->flag) return d->name;
    return NULL;
}

void sdb__domain_pass_on(struct expr *x)
{
    unsigned flags = x->right ? x->right->strict.flags : 0, position = 0;

    for (const struct item *i = x->list.first; i; i = i->next) flags |= i->expr->strict.flags;
    if (!(flags & TYPE_DOMAINS)) return;
    if (sdb__expr_is_choice(x)) {
        flags = x->right ? x->right->strict.flags : 0;
        for (const struct item *i = x->list.first; i; i = i->next)
            if (sdb__choice_returns(x, position++)) flags |= i->expr->strict.flags;
        x->strict.flags |= flags & TYPE_DOMAINS;
    } else if (x->list.first &&
               sdb__expr_calls(x, " min max any_value arg_min arg_max first last lag lead "
                                  "first_value last_value nth_value nullif ")) {
        x->strict.flags |= x->list.first->expr->strict.flags & TYPE_DOMAINS;
    }
}
