//! Large and many requests, streams and downloads leave the controller serving.

mod bodies;
mod counts;
mod downloads;
mod image_urls;
mod pages;
mod reports;
mod streams;
