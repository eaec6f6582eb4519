//! What machines ask of the boot service.

mod relay;
mod scripts;
mod without_dpus;
