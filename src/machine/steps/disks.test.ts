import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diskFindings, leftDataRisk } from './disks.ts'
import { parseSurvey } from './survey.ts'

const GIB = 2 ** 30
const TWO_DISKS = `mounted=/ ${15 * GIB}\nmounted=/mnt/data ${90 * GIB}\nfstab=/`

const notes = (output: string, chosen?: string): string =>
  diskFindings(parseSurvey(output).disks, chosen)
    .map(({ text }) => text)
    .join('\n')

test('a larger disk is offered, unless the data is on it', () => {
  assert.match(notes(TWO_DISKS), /^\/mnt\/data has 90GiB free.* 15GiB.*--engine-opt data-root=\/mnt\/data\/shoal$/)
  assert.equal(notes(`${TWO_DISKS}\nroot=/mnt/data/shoal`), '')
  assert.equal(notes(`mounted=/ ${15 * GIB}\nmounted=/boot ${GIB}`), '')
})

test('the disk of a chosen data root is named, also if no boot mounts it', () => {
  assert.match(notes(TWO_DISKS, '/mnt/data/shoal'), /disk at \/mnt\/data, .*no line in \/etc\/fstab$/)
  assert.match(notes(TWO_DISKS, '/mnt/database'), /disk at \/, which has 15GiB free$/)
})

test('disks that are not mounted are named', () => {
  assert.match(notes(`unused=/dev/sdb ${100 * GIB}\nunused=/dev/sdc 4096`), /^the disk \/dev\/sdb \(100GiB\)[^\n]*$/)
  assert.match(notes('fstab=/var/lib/shoal'), /names \/var\/lib\/shoal, which is not mounted/)
})

test('only another data root for a node of a cluster is a risk', () => {
  assert.match(leftDataRisk('/var/lib/shoal', '/mnt/shoal') ?? '', /stay in \/var\/lib\/shoal/)
  assert.equal(leftDataRisk('/mnt/shoal', '/mnt/shoal') ?? leftDataRisk(undefined, '/mnt/shoal'), undefined)
})
