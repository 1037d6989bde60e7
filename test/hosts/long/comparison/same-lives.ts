import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { TestContext } from 'node:test'
import { compare } from '../../../support/comparison/compare.ts'
import { loadProject } from '../../../support/comparison/project.ts'
import { reportOf } from '../../../support/comparison/report.ts'
import { shrink, textOf } from '../../../support/comparison/shrink.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { RELEASES } from '../../upgrade/released-build.ts'

/**
 * One subtest for each project. Only the first that fails is shrunk, since that takes minutes.
 * @param foldersIn may write projects into the folder that it is given
 */
export async function assertSameLives(
  t: TestContext,
  lab: string,
  hosts: number,
  foldersIn: (scratch: string) => readonly string[],
): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), 'shoal-projects-'))
  t.after(() => rmSync(scratch, { recursive: true, force: true }))
  await unpackCurrentDocker()
  const projects = await Promise.all(
    foldersIn(scratch).map(async (folder, at) => loadProject(basename(folder), folder, join(scratch, String(at)))),
  )
  const setting = { lab, build: process.cwd(), release: RELEASES.at(-1), hosts: [hosts] }
  let isShrunk = false
  for await (const result of compare(projects, setting))
    await t.test(result.project.name, async each => {
      assert.equal(result.composeFailure, undefined)
      if (result.differences.length === 0) return
      each.diagnostic(reportOf(result))
      const small = isShrunk ? result : await shrink(result, setting, scratch)
      isShrunk = true
      assert.fail(`${reportOf(small)}\n${textOf(small.project)}`)
    })
}
