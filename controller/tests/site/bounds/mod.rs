//! Large and many requests, streams and downloads leave the controller serving.

mod bodies;
mod downloads;
mod image_urls;
mod streams;
