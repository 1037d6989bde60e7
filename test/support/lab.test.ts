import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Lab, run } from './lab.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root'

test('a lab that another run uses is refused, and the refused run leaves nothing', { skip }, async () => {
  const name = `shoaltaken${process.pid}`
  const folder = `/var/lib/${name}-lab`
  const temporary = mkdtempSync(join(tmpdir(), 'shoal-taken-'))
  const { TMPDIR } = process.env
  try {
    mkdirSync(folder)
    writeFileSync(join(folder, 'owner'), String(process.pid))
    process.env['TMPDIR'] = temporary
    await assert.rejects(Lab.up(name, 1), /uses the lab shoaltaken\d+ right now/)
    assert.deepEqual(readdirSync(temporary), [])
  } finally {
    if (TMPDIR === undefined) delete process.env['TMPDIR']
    else process.env['TMPDIR'] = TMPDIR
    for (const made of [folder, temporary]) rmSync(made, { recursive: true })
  }
})

test('a lab that goes down also ends processes that are started meanwhile', { skip }, async () => {
  const name = `shoallate${process.pid}`
  {
    await using lab = await Lab.up(name, 0, { idleHosts: 1, images: false })
    const starter = `for _ in $(seq 1000); do (exec -a ${name}-child sleep 30) & sleep 0.05; done`
    const started = await lab.lab('exec', '1', 'bash', '-c', `(${starter}) </dev/null &>/dev/null &`)
    assert.equal(started.status, 0, started.stderr)
  }
  assert.equal((await run('pgrep', ['-f', `^${name}-child`])).stdout, '')
})

test("a lab in a folder of the user's removes only its own files", { skip }, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-shared-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  const env = { LAB: `shoalshared${process.pid}`, LAB_DIR: folder }
  const upAndDown = async (): Promise<void> => {
    for (const command of [['down'], ['up', '1'], ['down']])
      assert.equal((await run('bash', ['deploy/lab/lab.sh', ...command], { env })).status, 0)
  }
  for (const name of ['dashboard', 'h2o', 'photos']) mkdirSync(join(folder, name))
  await upAndDown()
  assert.deepEqual(readdirSync(folder).sort(), ['dashboard', 'h2o', 'photos'])
  rmSync(folder, { recursive: true })
  await upAndDown()
  assert.equal(existsSync(folder), false)
})
