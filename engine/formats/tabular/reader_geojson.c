/* SPDX-License-Identifier: Apache-2.0 */
/* reader_geojson.c: recognizes GeoJSON, and turns a Feature into the members of a row. */
#include "engine/formats/tabular/csv_sniff.h"
#include "engine/formats/tabular/row_reader.h"
#include "engine/text/text_writer.h"

/* Scans the value after `mark` and moves past it. False if the text has no such whole value. */
static bool take_value_after(const char **at, const char *end, char mark, struct text_cell *out)
{
    struct json_record record = {0};

    *at = json_skip_spaces(*at, end);
    if (*at == end || **at != mark) return false;
    *at = json_skip_spaces(*at + 1, end);
    if (*at == end || sdb__json_scan(*at, end, false, &record) != SCAN_DONE) return false;
    *at += record.size;
    *out = record.value;
    return true;
}

/* CRS84 and EPSG:4326 both mean longitude and latitude, which a geometry has by default. */
static sdb_status keep_crs(sdb_reader *r, const struct text_cell *crs)
{
    if (crs->kind != CELL_NESTED || memmem(crs->text, crs->size, "CRS84\"", 6) ||
        memmem(crs->text, crs->size, ":4326\"", 6))
        return SDB_OK;
    r->layout.crs = sdb__string_keep(&r->names, crs->text, crs->size);
    return r->layout.crs ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__geojson_detect(sdb_reader *r)
{
    struct sdb_input *in = &r->input;
    const char *at, *end;
    const bool is_certain =
        in->options.format == SDB_IMPORT_GEOJSON ||
        (!in->options.format && sdb__path_is_geojson(in->path));
    const bool may_guess = !in->options.format && !(in->options.flags & SDB_IMPORT_DOCUMENTS);
    struct text_cell key, value, crs = {0};
    bool is_collection = false;

    if (r->layout.records || in->options.flags & SDB_IMPORT_TEXT || (!is_certain && !may_guess))
        return SDB_OK;
    TRY(sdb__input_sample(in, SNIFF_BYTES, UINT64_MAX));
    at = in->data + in->at;
    end = in->data + in->end;
    for (char mark = '{'; take_value_after(&at, end, mark, &key); mark = ',') {
        is_collection |= is_certain && cell_equals(&key, "features");
        if (!take_value_after(&at, end, ':', &value)) break;
        is_collection |= cell_equals(&key, "type") && cell_equals(&value, "FeatureCollection");
        if (cell_equals(&key, "crs")) crs = value;
    }
    /* JSON Lines of collections are not one collection. */
    if (!is_certain && at < end && *at == '}' && json_skip_spaces(at + 1, end) < end) return SDB_OK;
    r->layout.is_geojson = is_certain || is_collection;
    if (is_collection) r->layout.records = "features";
    return r->layout.is_geojson ? keep_crs(r, &crs) : SDB_OK;
}

sdb_status sdb__geojson_check_late_crs(sdb_reader *r, const struct text_cell *crs)
{
    if (r->layout.crs || r->is_clone) return SDB_OK;
    TRY(keep_crs(r, crs));
    if (!r->layout.crs) return SDB_OK;
    return IMPORT_FAIL(reader_options(r), SDB_INVALID, "line %llu: move the member \"crs\" before "
                       "the features that it applies to", (unsigned long long)r->line);
}

sdb_status sdb__geojson_add_crs(sdb_reader *r, struct text_cell *geometry)
{
    struct text_writer text = {.arena = &r->texts};

    if (geometry->kind != CELL_NESTED || *geometry->text != '{' ||
        !memchr(geometry->text, ':', geometry->size) ||
        memmem(geometry->text, geometry->size, "\"crs\"", 5))
        return SDB_OK;
    sdb__write_bytes(&text, geometry->text, geometry->size - 1);
    write_text(&text, ",\"crs\":");
    write_text(&text, r->layout.crs);
    write_text(&text, "}");
    geometry->text = (const char *)text.buffer.data;
    geometry->size = (uint32_t)text.buffer.size;
    return text.failed ? SDB_NOMEM : SDB_OK;
}

static const struct text_cell *member_value(const struct json_member *members, unsigned count,
                                            const char *name)
{
    for (unsigned i = 0; i < count; i++)
        if (cell_equals(&members[i].key, name)) return &members[i].value;
    return NULL;
}

/* A member of the Feature itself is called feature_NAME, so that no property can hide it. */
static sdb_status append_own_member(sdb_reader *r, struct json_member member,
                                    struct json_record *row)
{
    struct text_writer name = {.arena = &r->texts};

    if (cell_equals(&member.key, "type") || cell_equals(&member.key, "properties")) return SDB_OK;
    if (!cell_equals(&member.key, "geometry")) {
        /* With quotes around it, as a key that still has escapes needs. */
        sdb__write_format(&name, "\"feature_%.*s\"", (int)member.key.size, member.key.text);
        if (name.failed) return SDB_NOMEM;
        member.key.text = (const char *)name.buffer.data + 1;
        member.key.size = (uint32_t)name.buffer.size - 2;
    }
    row->members[row->count++] = member;
    return SDB_OK;
}

sdb_status sdb__geojson_flatten(sdb_reader *r, struct json_record *record)
{
    static const struct text_cell geometry = {"geometry", 8, CELL_STRING, false};
    static const struct text_cell property = {"property_geometry", 17, CELL_STRING, false};
    const unsigned count = record->count;
    struct json_member *own = sdb__arena_alloc(&r->texts, (count + 1) * sizeof *own);
    const struct text_cell *properties;

    if (!own) return SDB_NOMEM;
    memcpy(own, record->members, count * sizeof *own);
    properties = member_value(own, count, "properties");
    record->count = 0;
    if (!properties && !member_value(own, count, "geometry")) {
        if (!member_value(own, count, "coordinates") && !member_value(own, count, "geometries"))
            return READER_BAD_ROW(r, "%s", "expected a GeoJSON Feature or geometry");
        return append_own_member(r, (struct json_member){geometry, record->value}, record);
    }
    if (properties && properties->kind != CELL_NULL && !cell_equals(properties, "[]")) {
        const char *text = properties->text;

        *record = (struct json_record){.members = record->members, .allows_nonfinite = true};
        if (properties->kind != CELL_NESTED || *text != '{' ||
            sdb__json_scan(text, text + properties->size, true, record) != SCAN_DONE ||
            record->count + count > SDB_IMPORT_COLUMNS_MAX)
            return READER_BAD_ROW(r, "%s", "the properties must be an object with fewer than "
                                  "4,096 members");
    }
    for (unsigned i = 0; i < record->count; i++)
        if (cell_equals(&record->members[i].key, "geometry")) record->members[i].key = property;
    for (unsigned i = 0; i < count; i++) TRY(append_own_member(r, own[i], record));
    return SDB_OK;
}
