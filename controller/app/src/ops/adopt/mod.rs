//! Makes an instance again from what its fenced DPUs run, after the database has lost it.
//!
//! **Invariant.** An adoption is committed only if each DPU would get the network that it already gives its tenant.
//!
//! **The failure that this prevents.** The backup can have an earlier group, peering or owner of a number. An instance
//! that was simply stored beside those would be open where its tenant has closed it, or would meet another tenant.
//!
//! **Steps.** They share one transaction, and a dry run rolls that back.
//!
//! ```text
//! operation    chooses the hosts, and commits
//! adoption     takes the following steps for one host
//! reported     reads the instance from the configurations that its DPUs have sent
//! host         ends an earlier instance, and at the end puts the host in use
//! vpcs         finds or makes the VPCs, prefixes and peerings
//! groups       finds or makes a security group with the rules that the DPUs enforce
//! partitions   finds or makes the InfiniBand partitions, with the keys that the fabric shows
//! instance     takes the addresses, and stores the instance
//! proof        compares what the DPUs would get with what they run
//! ```

mod adoption;
mod groups;
mod host;
mod instance;
mod operation;
mod partitions;
mod proof;
mod reported;
mod vpcs;
