/** Keeps a process's secret variables out of files. They travel in anonymous memory, which has no path on any disk. */
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import type { KernelProcesses, MemoryFile } from '../../kernel/kernel.ts'
import { serializeSpec, type OciSpec } from './oci-spec.ts'

const HELD_NAME = 'secret-env'

/** The variables as a file for a container's monitor to hold, so that they outlast this daemon. */
export function fileToHold(processes: KernelProcesses, secretEnv: readonly string[]): MemoryFile {
  return processes.memoryFile(HELD_NAME, JSON.stringify(secretEnv))
}

/** The variables that the monitor of a container's first process holds. */
export function heldSecretEnv(processes: KernelProcesses, pid: number): readonly string[] {
  return JSON.parse(processes.readParentsMemoryFile(pid, HELD_NAME) ?? '[]') as readonly string[]
}

/** Makes a text readable at `path` until disposal, through a link to memory. */
export function linkToMemory(processes: KernelProcesses, path: string, text: string): Disposable {
  const file = processes.memoryFile('process', text)
  const dispose = (): void => {
    file[Symbol.dispose]()
    rmSync(path, { force: true })
  }
  try {
    symlinkSync(file.path, path)
  } catch (error) {
    dispose()
    throw error
  }
  return { [Symbol.dispose]: dispose }
}

export function withoutVariables(spec: OciSpec, variables: readonly string[]): OciSpec {
  return { ...spec, process: { ...spec.process, env: spec.process.env.filter(each => !variables.includes(each)) } }
}

/** Rewrites the copy of a configuration that crun makes at a start, if it is there. */
export function removeFromCopy(path: string, variables: readonly string[]): void {
  if (!existsSync(path)) return
  writeFileSync(path, serializeSpec(withoutVariables(JSON.parse(readFileSync(path, 'utf8')) as OciSpec, variables)))
}
