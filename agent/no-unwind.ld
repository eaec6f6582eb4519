/* For `cargo agent`: the agent aborts on a panic, so it needs no unwind tables, an eighth of its size.
   -Cforce-unwind-tables=no does not remove them when it is optimised together with the prebuilt standard library. */
SECTIONS { /DISCARD/ : { *(.eh_frame) *(.gcc_except_table*) } } INSERT AFTER .text;
