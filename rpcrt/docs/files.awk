# Extract the files that a page shows into the current folder: awk -f files.awk tutorial.md
#
# A code block is the file NAME if the paragraph before it ends with "`NAME`:", or begins with
# "`NAME`, " and ends with a colon. A C block without a name, or whose file exists already, is an
# excerpt, and goes to code.1, code.2 and so on. A name with a slash, such as ./meson.build, is ignored.
/^```/ && inside { inside = 0; close(name); name = ""; next }
/^```c$/ && (name == "" || (getline line <name) >= 0) {
    name = "code." ++parts
}
/^```/ && name != "" { inside = 1; next }
inside { print > name; next }
/`[a-zA-Z][a-zA-Z.]*`:$/ { name = $NF; gsub(/[`:]/, "", name) }
/^`[a-zA-Z][a-zA-Z.]*`, / { named = $1; gsub(/[`,]/, "", named) }
/^$/ { named = "" }
named != "" && /:$/ { name = named }
/^#/ { name = "" }
