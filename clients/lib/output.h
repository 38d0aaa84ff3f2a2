/*
 * What tools print: tables for people, JSON for programs, and bytes in both.
 *
 * Tables: columns are padded on a terminal; elsewhere they are separated by
 * one tab and have no heading, for cut and awk. Bytes that can't be shown
 * stand as \xHH, a backslash as \\.
 *
 * JSON: bytes are a string if they are valid UTF-8. If not, "_base64" is
 * behind the member's name, and the string is base64. One value a line. What a
 * terminal would not take for text is escaped.
 */
#ifndef CLIENTS_LIB_OUTPUT_H
#define CLIENTS_LIB_OUTPUT_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* -- JSON ------------------------------------------------------------------ */

/* An object on standard output. Commas between its members, and between the
 * items of a list, are written for you. */
void output_json_begin(void);
void output_json_end(void);
void output_json_end_line(void); /* and the line */
void output_json_number(const char *name, uint64_t number);
void output_json_signed(const char *name, int64_t number);
void output_json_bool(const char *name, bool value);
void output_json_text(const char *name, const char *text);
/* A member that is a list of objects or strings. */
void output_json_list_begin(const char *name);
void output_json_list_end(void);
/* A message as a line, its members by their names in the .proto. Messages that are not
 * there, and enums that say nothing, are left out. */
void output_json_message(const ProtobufCMessage *message);

/* Its members alone, and those of the messages in it; `special` may print some in its own
 * way, and says whether it has. */
typedef bool output_member_fn(const ProtobufCFieldDescriptor *field,
                              const void *at);
void output_json_members(const ProtobufCMessage *message,
                         output_member_fn *special);
/* A member whose value the caller writes next. */
void output_json_name(const char *name);
/* Bytes as a string of base64. */
void output_base64(FILE *out, const uint8_t *bytes, size_t size);
/* An item of a list; the text is valid UTF-8. */
void output_json_string(const char *text);
/* JSON that others have made. */
void output_json_put(const char *text, size_t size);

/* -- texts ----------------------------------------------------------------- */

/* Milliseconds since 1970 as "2027-01-31 12:00:00 UTC"; "-" for none. Returns
 * ret_text. */
#define OUTPUT_TIME_SIZE 32u
const char *output_time(int64_t at_ms, char ret_text[OUTPUT_TIME_SIZE]);

/* Length of the UTF-8 character at the beginning of some bytes; 0 if there is
 * none. */
size_t output_character_size(const uint8_t *bytes, size_t size);

/* Whether a file is a terminal that has colours, and NO_COLOR is not set. */
bool output_has_colours(FILE *out);

/* Take commands for terminals out of a text, and characters that turn its direction. */
void output_plain(char *text);

/* Columns that a UTF-8 text takes, one a character. */
size_t output_width(const char *text);

/* -- tables ---------------------------------------------------------------- */

/* Begin the table on standard output, with the headings "NAME >PRICE"; behind > stands
 * a column that is padded in front, as for amounts. Rows are printed as they come; on a
 * terminal up to a thousand together, for their widths. */
void output_table_begin(const char *headings);

/* One without headings, whose rows have tabs on a terminal, too. */
void output_table_begin_plain(size_t n_columns);

/* A row of a table with the two columns "WHAT IS". */
void output_row_text(const char *what, const char *text);
void output_row_number(const char *what, uint64_t number);

void output_table_text(const char *text);
void output_table_number(uint64_t number);
/* As bytes; but on a terminal, only the last 8 of 32 hexadecimal digits. The first
 * ones are the time, which many ids share. See cli_id_expand(). */
void output_table_id(const char *id);
void output_table_bytes(const uint8_t *bytes, size_t size);

/* Whether the table is for people: padded, and with headings. */
bool output_table_is_on_terminal(void);

/* Forget the headings if no row has followed them. */
void output_table_drop_if_empty(void);

/* Print the rest of the table and free it; false if a row is missing, as there
 * was no memory. True if there is none. */
bool output_table_end(void);

#endif
