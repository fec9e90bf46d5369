//! The commands and the API of operators.

mod adopt;
mod adopt_cells;
mod adopt_copies;
mod adopt_list;
mod adopt_mapped;
mod adopt_octo;
mod adopt_property;
mod adopt_times;
mod altered_ids;
mod attention;
mod command_line;
mod compare;
pub(crate) mod desk;
mod erase_ended;
mod erase_files;
mod erase_person;
mod interrupted;
mod key_results;
mod large_lists;
mod names;
pub(crate) mod operator;
mod operator_api;
mod operator_many;
mod operator_restore;
mod output;
mod park;
mod revoke_tokens;
