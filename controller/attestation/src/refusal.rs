//! A [`Refusal`] ends an attestation without any evidence of the boot.

/// The reason why a host's keys or its quote prove nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// A structure of the TPM cannot be read.
    #[error("{0} cannot be read")]
    Malformed(&'static str),
    /// The endorsement key is of a kind that cannot be challenged.
    #[error("the endorsement key is none of RSA 2048, RSA 3072, P-256 and P-384 with AES")]
    EndorsementKey,
    /// The attestation key could sign what the TPM has not measured, or leave the TPM.
    #[error("the attestation key is not a restricted P-256 key that is fixed to its TPM")]
    AttestationKey,
    /// The attestation key has not signed the quote.
    #[error("the quote's signature is bad")]
    Signature,
    /// The quote is not for the last challenge.
    #[error("the quote does not answer this boot's challenge")]
    Stale,
    /// The quote is of other PCRs.
    #[error("the quote is not of PCRs 0 to 9 in the bank {0}")]
    Selection(&'static str),
    /// The PCR values that came with the quote are not those that the TPM has signed.
    #[error("the PCR values are not the quoted ones")]
    Values,
}
