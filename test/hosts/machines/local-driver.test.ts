import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { ensureDebianImage } from '../../../src/machine/drivers/local/debian-image.ts'
import { Programs } from '../../../src/machine/drivers/local/programs.ts'

const LIMIT_MS = 30 * 60_000
/** Beside the lab's disks, so that the image is made once. */
const IMAGES = join(process.env.SHOAL_MACHINES ?? '/var/cache/shoal-machines', 'local-driver')

test('the driver local passes the suite of drivers with real machines', async t => {
  // Made out here, where Debian's mirror can be reached.
  await ensureDebianImage(new Programs(process.env), IMAGES, '', AbortSignal.timeout(LIMIT_MS))
  const root = mkdtempSync(join(tmpdir(), 'shoal-local-'))
  t.after(() => rmSync(root, { recursive: true, force: true }))
  symlinkSync(IMAGES, join(root, 'images'))
  const suite = fileURLToPath(new URL('./local-driver-main.js', import.meta.url))
  // The namespaces have no way out, and take bridges and machines along when the suite ends.
  const namespaces = ['--net', '--pid', '--mount-proc', '--kill-child']
  const { status, stdout, stderr } = spawnSync('unshare', [...namespaces, process.execPath, suite], {
    env: { ...process.env, NODE_TEST_CONTEXT: undefined, SHOAL_LOCAL_ROOT: root },
    encoding: 'utf8',
    timeout: LIMIT_MS,
    killSignal: 'SIGKILL',
  })
  assert.equal(status, 0, stdout + stderr)
  for (const [line] of stdout.matchAll(/^(ok |✔ |. pass ).*/gm)) t.diagnostic(line)
})
