//! Returns the free memory of glibc's allocator to the operating system.
//!
//! By itself, glibc returns only the free memory at the end of a heap. One small allocation that lives long, such as an
//! event, therefore keeps all the free memory below it. A node would stay as large as it was at its busiest moment.

use std::time::Duration;

/// Each release locks the allocator briefly, and released pages must be faulted in again when they are next used.
const RELEASE_INTERVAL: Duration = Duration::from_secs(30);

/// Starts a thread that releases free memory for as long as the process runs.
///
/// # Errors
/// When the thread cannot be started.
pub fn keep_releasing() -> std::io::Result<()> {
    let release_forever = || {
        loop {
            std::thread::sleep(RELEASE_INTERVAL);
            release();
        }
    };
    std::thread::Builder::new().name("skein-allocator".to_owned()).spawn(release_forever).map(drop)
}

fn release() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: `malloc_trim` has no preconditions, takes the allocator's locks, and touches only free memory.
    unsafe {
        libc::malloc_trim(0);
    }
}

#[cfg(test)]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod tests {
    use std::hint::black_box;

    fn resident_kib() -> u64 {
        let status = std::fs::read_to_string("/proc/self/status").expect("Linux has this file");
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).expect("the status has this line");
        line.trim().trim_end_matches(" kB").parse().expect("it is a number")
    }

    #[test]
    fn free_memory_between_live_allocations_is_released() {
        const BLOCK_KIB: usize = 64;
        let mut blocks: Vec<Vec<u8>> = (0..512).map(|_| black_box(vec![1; BLOCK_KIB << 10])).collect();
        for block in &mut blocks {
            // The first bytes stay where they are, and keep glibc from returning the rest.
            block.truncate(8);
            block.shrink_to_fit();
        }
        let pin = black_box(vec![1_u8; BLOCK_KIB << 10]);
        let before = resident_kib();
        super::release();
        let after = resident_kib();
        assert!(after + (16 << 10) < before, "{before} KiB became {after} KiB, although 32 MiB were free");
        black_box((blocks, pin));
    }
}
