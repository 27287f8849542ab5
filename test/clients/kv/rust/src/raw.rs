//! Raw keys, without transactions.

use crate::cluster::{Cluster, Outcome, ROW_COUNT, expect, expect_all, row};
use tikv_client::{KvPair, RawClient};

const SINGLE: &str = "puts, gets and deletes a raw key";
const SWAP: &str = "swaps a raw key if it is as expected";
const MANY: &str = "puts, gets, scans and deletes raw keys of several regions";
pub const CHECKS: &[&str] = &[SINGLE, SWAP, MANY];

pub async fn check(cluster: &Cluster, name: &str) -> Outcome {
    let client = cluster.raw().await?;
    match name {
        SINGLE => single(client).await,
        SWAP => swap(client.with_atomic_for_cas()).await,
        _ => many(client).await,
    }
}

async fn single(client: RawClient) -> Outcome {
    let key = b"single".to_vec();
    for value in [vec![b'1'], vec![b'x'; 1 << 20], vec![b'3']] {
        client.put(key.clone(), value.clone()).await?;
        expect("the value", client.get(key.clone()).await?, Some(value))?;
    }
    client.delete(key.clone()).await?;
    expect("the value", client.get(key).await?, None)
}

async fn swap(client: RawClient) -> Outcome {
    let key = b"swap".to_vec();
    client.delete(key.clone()).await?;
    let steps = [
        (None, "a", true),
        (None, "b", false),
        (Some("a"), "b", true),
    ];
    for (expected, value, is_swapped) in steps {
        let expected = expected.map(|text| text.as_bytes().to_vec());
        let (_, swapped) = client
            .compare_and_swap(key.clone(), expected, value.as_bytes().to_vec())
            .await?;
        expect(&format!("swapped for {value}"), swapped, is_swapped)?;
    }
    expect("the value", client.get(key).await?, Some(b"b".to_vec()))
}

async fn many(client: RawClient) -> Outcome {
    let pairs: Vec<KvPair> = (0..ROW_COUNT)
        .map(|index| KvPair::new(row(index), format!("value {index}")))
        .collect();
    client.batch_put(pairs.clone()).await?;
    // The results are unordered.
    let mut got = client.batch_get((0..ROW_COUNT).map(row)).await?;
    got.sort_by(|one, other| one.0.cmp(&other.0));
    expect_all("got", &got, &pairs)?;
    // Without an end key, the library wraps around after the last region.
    let scanned = client
        .scan(row(0)..row(ROW_COUNT), ROW_COUNT as u32)
        .await?;
    expect_all("scanned", &scanned, &pairs)?;
    // A reverse scan of this library reads only the region of the lower bound.
    let last = client.scan_reverse(row(0)..row(2), 1).await?;
    expect_all("the last", &last, &pairs[1..2])?;
    let ranges = [row(1)..row(3), row(7)..row(8)];
    let batch = client.batch_scan(ranges, 10).await?;
    expect("the rows of a batch scan", batch.len(), 3)?;
    client.delete_range(row(0)..row(ROW_COUNT)).await?;
    expect(
        "left",
        client.batch_get((0..ROW_COUNT).map(row)).await?,
        vec![],
    )
}
