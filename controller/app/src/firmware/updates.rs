//! Firmware updates as the reconciler uses them: catalogue, files and uploads together.

use std::sync::Arc;

use arc_swap::ArcSwap;
use bmc::{BmcClient, FirmwareImage, ImageSource};
use store::DirtyHosts;

use super::{
    catalogue::{Catalogue, Component, Image},
    files::{ImageFault, ImageFiles},
    step::{DpuUpdate, UpdateStep},
    target,
    uploads::Uploads,
};

/// The site's firmware updates.
pub struct FirmwareUpdates {
    catalogue: ArcSwap<Catalogue>,
    pub(crate) uploads: Uploads,
    files: ImageFiles,
}

/// Why an image cannot be installed.
#[derive(Debug, thiserror::Error)]
pub enum ImageError {
    /// The catalogue no longer has it.
    #[error("the catalogue has no file {file} for `{component}` any more")]
    Gone {
        /// Its name in the catalogue, e.g. `uefi`.
        component: String,
        /// Number of the file, from 1.
        file: usize,
    },
    /// The file is missing or has another checksum.
    #[error(transparent)]
    File(#[from] ImageFault),
}

impl FirmwareUpdates {
    pub(crate) fn new(catalogue: Arc<Catalogue>, bmc: Arc<dyn BmcClient>, dirty: DirtyHosts) -> Self {
        let uploads = Uploads::new(bmc, dirty, catalogue.uploads_at_once);
        Self { catalogue: ArcSwap::new(catalogue), uploads, files: ImageFiles::default() }
    }

    /// The active catalogue.
    pub fn catalogue(&self) -> Arc<Catalogue> {
        self.catalogue.load_full()
    }

    /// Activates another catalogue. Running uploads go on.
    pub fn use_catalogue(&self, catalogue: Catalogue) {
        self.uploads.allow(self.catalogue().uploads_at_once, catalogue.uploads_at_once);
        self.catalogue.store(Arc::new(catalogue));
    }

    /// Records why a change of the catalogue's file is refused. The former content stays active.
    pub fn refuse_change(&self, why: String) {
        self.catalogue.store(Arc::new(Catalogue { refused_change: Some(why), ..Catalogue::clone(&self.catalogue()) }));
    }

    /// Checks all files of a component.
    pub(crate) async fn check_files(&self, component: &Component) -> Result<(), ImageFault> {
        for image in component.images() {
            self.check(image).await?;
        }
        Ok(())
    }

    async fn check(&self, image: &Image) -> Result<(), ImageFault> {
        match image {
            Image::File { path, sha256 } => self.files.check(path, sha256).await,
            Image::Url(_) => Ok(()),
        }
    }

    async fn checked_source(&self, image: &Image) -> Result<ImageSource, ImageFault> {
        self.check(image).await?;
        Ok(match image {
            Image::File { path, .. } => ImageSource::File(path.clone()),
            Image::Url(url) => ImageSource::Url(url.clone()),
        })
    }

    /// The image for the update of a DPU.
    pub(crate) async fn dpu_image(&self, update: &DpuUpdate) -> Result<FirmwareImage, ImageError> {
        let (catalogue, component) = (self.catalogue(), update.component.clone());
        let Some(image) = catalogue.dpu(&update.model).and_then(|entry| entry.file(&component)) else {
            return Err(ImageError::Gone { component, file: 1 });
        };
        let wanted = target::of_dpu(&component, &update.version, Some(image));
        if update.target.as_ref().is_some_and(|chosen| *chosen != wanted) {
            return Err(ImageError::Gone { component, file: 1 });
        }
        let inventory = bmc::inventory_of(bmc::Class::BlueField, &component).unwrap_or_default().to_owned();
        Ok(FirmwareImage { component, inventory, source: self.checked_source(image).await? })
    }

    /// The image of a step, and whether the component needs more files after it.
    pub async fn image(&self, step: &UpdateStep) -> Result<(FirmwareImage, bool), ImageError> {
        let gone = || ImageError::Gone { component: step.component.clone(), file: step.file + 1 };
        let catalogue = self.catalogue();
        let component = step.component(&catalogue).ok_or_else(gone)?;
        if step.is_superseded(&catalogue) {
            return Err(gone());
        }
        let image = component.images().get(step.file).ok_or_else(gone)?;
        let source = self.checked_source(image).await?;
        let (name, inventory) = (component.name.clone(), component.inventory.clone());
        let more = step.file + 1 < component.images().len();
        Ok((FirmwareImage { component: name, inventory, source }, more))
    }
}
