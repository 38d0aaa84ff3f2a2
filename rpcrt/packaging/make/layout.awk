# Describe what a program assumes about a library's generated code, for library.mk.
#   awk -f layout.awk HEADER...                prints a line "NAME MEMBERS" for each definition
#   awk -f layout.awk -v old=FILE HEADER...    prints the structs that differ from such a listing
#
# Structs count, and the enums that select a oneof's member or a method. Comments don't, nor
# the values of the schema's own enums, which old programs merely don't know.

function begin(name, is_struct) {
    current = name
    members = ""
    structs[name] = is_struct
}

# A definition ends at the first closing brace in the first column.
function end() {
    if (current == "?") {
        current = $2 ~ /Case;$/ ? substr($2, 1, length($2) - 1) : ""
    }
    if (current != "" && old == "") {
        print current abi, members
    } else if (structs[current] && (current abi) in before && before[current abi] != members) {
        print current
    }
    current = ""
}

BEGIN {
    while (old != "" && (getline line <old) > 0) {
        split(line, words, " ")
        before[words[1]] = words[2]
    }
}

FNR == 1 {
    abi = ""
}

# Remove comments.
{
    text = $0
    code = ""
    while (match(text, in_comment ? "\\*/" : "/\\*")) {
        code = code (in_comment ? "" : substr(text, 1, RSTART - 1))
        text = substr(text, RSTART + 2)
        in_comment = !in_comment
    }
    $0 = code (in_comment ? "" : text)
}

# With another abi_version, a struct belongs to other symbols.
/^#pragma redefine_extname / && match($0, /__abi[0-9]+$/) {
    abi = substr($0, RSTART)
}

current != "" && /^}/ {
    end()
}

current != "" {
    gsub(/[ \t{]+/, "")
    members = members $0
}

/^struct +[A-Za-z_0-9]+ *$/ {
    begin($2, 1)
}

/^enum [a-z_0-9]+_method \{/ {
    begin($2, 0)
}

/^typedef enum *\{/ {
    begin("?", 0)
}
