/* Keep the sections that record an object's global pointer. In a partial link, --gc-sections drops
 * them, and then every jump table is wrong. */
SECTIONS {
    .reginfo 0 : { KEEP(*(.reginfo)) }
    .MIPS.options 0 : { KEEP(*(.MIPS.options)) }
} INSERT BEFORE .text;
