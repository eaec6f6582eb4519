//! Rule packs that are offered, kept, refused and activated.

mod activation;
mod bounds;
mod canary;
mod editor;
mod harms;
mod pulled;
mod replay;
mod tools;
mod views;
