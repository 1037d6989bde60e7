import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from './debian-suite.ts'
import { run, type Output } from './lab.ts'

const FOLDER = join(homedir(), '.cache/shoal/prometheus-bookworm')

/** The path of a program of Debian's Prometheus, which is unpacked at the first call. */
export async function prometheusProgram(name: 'prometheus' | 'promtool'): Promise<string> {
  await unpackDebianPackages(FOLDER, 'bookworm', ['prometheus'])
  return join(FOLDER, 'usr/bin', name)
}

export async function promtool(args: readonly string[], input = ''): Promise<Output> {
  return run(await prometheusProgram('promtool'), args, { input })
}
