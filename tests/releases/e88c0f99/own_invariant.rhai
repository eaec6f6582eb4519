// This is proved only while `system_runs` means what it meant in 0.4.0.
never("A tenant meets the discovery image").boots("discovery").when(|h| tenant_has_host(h) && system_runs(h));
