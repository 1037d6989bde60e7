import assert from 'node:assert/strict'
import { existsSync, lstatSync, mkdtempSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import { DockerSocketLink, type DockerSocketPaths } from './docker-socket.ts'

let folder: string
let paths: DockerSocketPaths

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'docker-socket-'))
  paths = {
    link: join(folder, 'docker.sock'),
    own: join(folder, 'shoal.sock'),
    programs: [join(folder, 'dockerd')],
    replacedMarker: join(folder, 'replaces-dockerd'),
  }
  writeFileSync(paths.own, '')
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const make = (socket = paths.own): DockerSocketLink | undefined =>
  DockerSocketLink.make(socket, new MemoryLogger(), paths)
const isLinked = (): boolean => lstatSync(paths.link, { throwIfNoEntry: false })?.isSymbolicLink() === true

test("docker's socket links to the host's main daemon, as long as the daemon's socket exists", () => {
  const link = make()
  assert.equal(readlinkSync(paths.link), paths.own)
  link?.[Symbol.dispose]()
  assert.equal(isLinked(), true, 'systemd holds the socket')
  rmSync(paths.own)
  link?.[Symbol.dispose]()
  assert.equal(isLinked(), false)
})

test("a daemon with another socket, or beside a dockerd, does not create docker's socket", () => {
  assert.equal(make(join(folder, 'lab.sock')), undefined)
  assert.equal(isLinked(), false)
  make()
  writeFileSync(paths.programs[0] ?? '', '')
  make()
  assert.equal(isLinked(), false, 'a dockerd that was installed since')
  rmSync(paths.programs[0] ?? '')
  writeFileSync(paths.link, 'of another engine')
  make()?.[Symbol.dispose]()
  assert.equal(existsSync(paths.link) && !isLinked(), true)
})

test('a dockerd that adoption has disabled does not keep the link away', () => {
  for (const path of [...paths.programs, paths.replacedMarker]) writeFileSync(path, '')
  make()
  assert.equal(isLinked(), true)
})
