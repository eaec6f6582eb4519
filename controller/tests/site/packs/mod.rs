//! Rule packs that are offered, kept, refused and activated.

mod activation;
mod bounds;
mod canary;
mod editor;
mod harms;
mod pulled;
mod release_line;
mod replay;
mod site_directory;
mod tools;
mod views;
