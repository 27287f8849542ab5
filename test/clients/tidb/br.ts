// TiDB's BACKUP and RESTORE: a bank is backed up under load on three nodes, and restored on another
// cluster, from a directory and from S3.

import assert from "node:assert/strict";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { waitFor } from "../../harness/wait.ts";
import { findWeed, startSeaweedFs } from "../../s3/seaweedfs.ts";
import type { Check } from "../client.ts";
import { auditLedger, openAccounts, transfer } from "./bank.ts";
import { openSession, openWriter, type Site, startNode, startNodes, startTidb } from "./servers.ts";
import type { Session } from "./sql.ts";

interface Clusters {
  readonly site: Site;
  readonly port: number;
  readonly source: Session;
  readonly target: Session;
}

/** Its rows are long enough to be stored apart from their write records. */
const notes = "select count(*), sum(crc32(concat(id, body))) from bank.notes";

export async function brChecks(site: Site): Promise<Check[]> {
  const port = await startTidb(await startNodes(3, site), site);
  const other = { ...site, folder: join(site.folder, "target") };
  await mkdir(other.folder);
  const node = await startNode({ SAMPAN_BACKUP_DIRECTORIES: join(site.folder, "saved") }, other);
  const source = await openSession(port, site);
  const target = await openSession(await startTidb(node, other), site);
  await openAccounts(source);
  const rows = Array.from({ length: 500 }, (_, id) => `(${id}, repeat('note ${id} ', 100))`);
  await source.rows(`create table notes (id int primary key, body text) partition by hash (id) partitions 2;
    insert into notes values ${rows.join(", ")}`);
  const clusters = { site, port, source, target };
  return [
    {
      name: "restores a full and an incremental backup of a busy bank",
      run: () => restoreBank(clusters),
    },
    { name: "restores an encrypted backup of a table from S3", run: () => restoreFromS3(clusters) },
    {
      name: "refuses a damaged file, and a directory that is not allowed",
      run: () => refuse(clusters),
    },
  ];
}

const folderUrl = (site: Site, name: string) => `'local://${join(site.folder, name)}'`;

/** Returns the backup's timestamp. */
async function backUp(session: Session, statement: string): Promise<string> {
  const [row] = await session.rows(`backup ${statement}`);
  return row?.[2] ?? assert.fail("no timestamp");
}

async function restoreBank({ port, site, source, target }: Clusters): Promise<void> {
  const committed: string[] = [];
  let isOver = false;
  const tellers = [0, 1, 2].map(async (teller) => {
    const write = await openWriter(port, site, { database: "bank" });
    const random = createSimulatedRandom(1, `teller ${teller}`);
    while (!isOver) {
      const id = random.uuid();
      if (await write(transfer(id, random))) committed.push(id);
    }
  });
  /** Returns the transfers that have committed by the time it resolves. */
  const moreTransfers = async () => {
    const wanted = committed.length + 30;
    await waitFor("transfers", () => committed.length >= wanted, { timeoutMs: 300_000 });
    return [...committed];
  };
  const [full, changes] = [folderUrl(site, "saved/full"), folderUrl(site, "saved/changes")];
  const takeBackups = async () => {
    const inFull = await moreTransfers();
    const fullNotes = await source.rows(notes);
    const timestamp = await backUp(source, `database bank to ${full}`);
    await source.rows(
      "delete from notes where id < 50; update notes set body = 'short' where id > 450",
    );
    const inChanges = await moreTransfers();
    await backUp(source, `database bank to ${changes} last_backup = ${timestamp}`);
    return [
      { url: full, transfers: inFull, expected: fullNotes },
      { url: changes, transfers: inChanges, expected: await source.rows(notes) },
    ];
  };
  const [backups] = await Promise.all([takeBackups().finally(() => (isOver = true)), ...tellers]);
  for (const { expected, transfers, url } of backups) {
    await target.rows(`restore database bank from ${url}; use bank`);
    await auditLedger(target, transfers);
    assert.deepEqual(await target.rows(notes), expected);
  }
}

async function restoreFromS3({ site, source, target }: Clusters): Promise<void> {
  const folder = join(site.folder, "s3");
  await mkdir(folder);
  const weed = (await findWeed()) ?? assert.fail("SeaweedFS needs micromamba, or weed in the PATH");
  const { place, stop } = await startSeaweedFs(weed, folder);
  site.atEnd(stop);
  const keyFile = join(folder, "key");
  await writeFile(keyFile, "0123456789abcdef".repeat(2));
  const { accessKeyId, secretAccessKey } = place.credentials ?? assert.fail("no keys");
  const keys = `access-key=${accessKeyId}&secret-access-key=${secretAccessKey}`;
  const url = `'s3://${place.bucket}/notes?endpoint=${place.endpoint}&${keys}'`;
  const encryption = `encryption_method = 'aes128-ctr' encryption_keyfile = '${keyFile}'`;
  await backUp(source, `table bank.notes to ${url} ${encryption}`);
  await target.rows(
    `drop table if exists bank.notes; restore table bank.notes from ${url} ${encryption}`,
  );
  assert.deepEqual(await target.rows(notes), await source.rows(notes));
}

async function refuse({ site, source, target }: Clusters): Promise<void> {
  await assert.rejects(
    target.rows(`backup database bank to ${folderUrl(site, "other")}`),
    /permission denied/,
  );

  const url = folderUrl(site, "saved/damaged");
  await backUp(source, `table bank.notes to ${url}`);
  const folder = join(site.folder, "saved", "damaged");
  const names = await readdir(folder, { recursive: true });
  const name =
    names.find((each) => each.endsWith("_default.sst")) ?? assert.fail("no file of values");
  const file = await readFile(join(folder, name));
  await target.rows("drop table if exists bank.notes");
  const restore = () => target.rows(`restore table bank.notes from ${url}`);
  await writeFile(
    join(folder, name),
    file.map((byte, at) => (at === 100 ? byte ^ 1 : byte)),
  );
  await assert.rejects(restore(), RegExp(`${name}: the file is damaged`));
  // BR resumes from its checkpoint.
  await writeFile(join(folder, name), file);
  await restore();
  assert.deepEqual(await target.rows(notes), await source.rows(notes));
}
