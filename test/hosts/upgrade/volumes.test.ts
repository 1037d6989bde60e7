/** Volumes of services that a released build made: in place after the upgrade, sticky on request, and movable. */
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { test } from 'node:test'
import { Lab } from '../../support/lab.ts'
import { bash, describeFiles, MAKE_FILES, VolumeLab } from '../../support/volume-lab.ts'
import { allowSlowRestarts, CLASSIC_BUILDER, releasedBuild, startBuild } from './released-build.ts'

test('the data of a released build stays in place, and follows its service once that is asked for', async () => {
  const released = await releasedBuild(CLASSIC_BUILDER)
  await using lab = await Lab.up('shoalupvolumes', 0, { idleHosts: 2, images: false })
  await Promise.all([1, 2].map(host => startBuild(lab, released, host)))
  await Promise.all([lab.form(2, 1), lab.importBusybox([1, 2])])
  await allowSlowRestarts(lab)
  const cluster = new VolumeLab(lab)
  await cluster.create('db', ['data'])
  const host = await cluster.hostOf('db')
  const data = cluster.dataOf(host, 'data')
  await bash(MAKE_FILES, data)
  const state = async () => [await describeFiles(data), statSync(data).ino, await lab.ok(host, 'ps', '-q')]
  const before = await state()

  for (const each of [1, 2]) await lab.lab('stop', String(each)).then(() => lab.start(each))
  await Promise.all([1, 2].map(each => cluster.untilReady(each)))
  const { status, stdout } = await lab.shoal(1, 'volume', 'status')
  assert.deepEqual([status, /service db would start with an empty volume/.test(stdout)], [2, true])
  assert.equal(await cluster.shoal('volume', 'follow', '--all'), 'db')
  await cluster.until('data', ({ Node }) => Node === `h${host}`)
  assert.deepEqual(await state(), before)

  await cluster.shoal('volume', 'move', 'data')
  await cluster.hostOf('db', 3 - host)
  assert.equal(await describeFiles(cluster.dataOf(3 - host, 'data')), before[0])
})
