/* SPDX-License-Identifier: Apache-2.0 */
/* tool_feature.c: the features of the sdb program, and the refusal of those that it lacks. */
#include "tools/common/tool_feature.h"
#include "engine/platform/os.h"

#include <assert.h>
#include <feature_lists.h>
#include <string.h>
#include <strings.h>

#define DECLARE_TOOL(name) extern const struct tool_feature tool_feature_##name;
#define LIST_TOOL(name) &tool_feature_##name,
#define LIST_NAMES(words, missing) {(words), (missing)},

TOOL_FEATURES(DECLARE_TOOL)

const struct tool_feature *const tool_features[] = {TOOL_FEATURES(LIST_TOOL) NULL};

const struct command *features_commands(void)
{
    static struct command all[MAX_COMMANDS];
    size_t count = 0;

    if (all[0].name) return all;
    EACH_TOOL_WITH(feature, commands)
        for (const struct command *command = (*feature)->commands; command->name; command++) {
            assert(count + 1 < MAX_COMMANDS);
            all[count++] = *command;
        }
    return all;
}

const struct tool_language *features_language(const char *text, size_t size)
{
    EACH_TOOL_WITH(feature, language)
        if ((*feature)->language->starts(text, size)) return (*feature)->language;
    return NULL;
}

/* Returns the feature that a name needs, "" if that was built, or NULL for an unknown name. */
static const char *missing_for(const char *prefix, const char *name)
{
    static const struct {
        const char *words, *missing;
    } names[] = {TOOL_NAMES(LIST_NAMES)};
    const size_t prefix_size = strlen(prefix), name_size = strlen(name);

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *at = names[i].words;

        for (size_t size; (size = strcspn(at, " ")); at += size + (at[size] == ' '))
            if (size == prefix_size + name_size && strncmp(at, prefix, prefix_size) == 0 &&
                strncasecmp(at + prefix_size, name, name_size) == 0)
                return names[i].missing;
    }
    return NULL;
}

bool features_own_command(const char *name)
{
    return !strpbrk(name, "-.:") && missing_for("", name);
}

int features_require(const struct tool *tool, const char *prefix, const char *name,
                     const char *what)
{
    const char *missing = missing_for(prefix, name);

    if (!missing || !*missing) return STATUS_DONE;
    return tool_fail(tool, "cannot use %s; this build of sdb lacks the feature \"%s\"%s", what,
                     missing, strcmp(missing, "server") == 0 && !OS_IS_LINUX_PLATFORM
                                  ? ", which needs the Linux platform" : "");
}

const char *transfer_format(const struct args *args, const char *path)
{
    const char *dot = strrchr(path + os_name_offset(path), '.');

    if (args_has(args, OPTION_FORMAT)) return args_text(args, OPTION_FORMAT);
    return dot ? dot + 1 : "";
}

int features_require_transfer(const struct tool *tool, const struct args *args, const char *path)
{
    if (args_has(args, OPTION_FORMAT))
        return features_require(tool, ".", args_text(args, OPTION_FORMAT), "this format");
    for (const char *dot = strchr(path, '.'); dot; dot = strchr(dot + 1, '.'))
        if (features_require(tool, "", dot, "this format")) return STATUS_FAILED;
    return STATUS_DONE;
}
