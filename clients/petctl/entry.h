/*
 * Validates one entry of a catalogue: a JSON object, or a spreadsheet row that
 * was converted to an object.
 */
#ifndef CLIENTS_PETCTL_ENTRY_H
#define CLIENTS_PETCTL_ENTRY_H

#include "petctl/catalogue.h"

/* The settings and state that are shared while a catalogue's entries are
 * read. */
struct entry_reading {
    const char *currency; /* the default for prices without a currency */
    bool is_sheet;
    bool is_in_heading; /* the price's heading names `currency` */
    json_t *seen;       /* maps each id so far to its entry's number; see also
                     id_make() */
};

/* The error message for an invalid entry, usually in the form "MEMBER:
 * text". */
struct entry_problem {
    char text[160];
};

/* Validate `object`, and fill `entry`. The entry borrows the object's strings,
 * which may be normalised in place. Returns false, and fills `problem`, if the
 * entry is invalid or memory runs out. */
bool entry_read(json_t *object, const struct entry_reading *reading,
                struct entry_problem *problem, struct catalogue_entry *entry);

#endif
