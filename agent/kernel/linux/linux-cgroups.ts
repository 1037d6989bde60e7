import { existsSync, mkdirSync, readdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { readdir, rm, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { CgroupController, KernelCgroups } from '../kernel.ts'

const ROOT = '/sys/fs/cgroup'
const CGROUP_MAGIC = 0x27e0eb
const CGROUP2_MAGIC = 0x63677270
const CONTROLLERS: readonly CgroupController[] = [
  'memory',
  'cpu',
  'cpuacct',
  'pids',
  'blkio',
  'freezer',
  'cpuset',
  'devices',
]

/** cgroupfs, version 1 (one directory per controller) or 2 (one for all). */
export class LinuxCgroups implements KernelCgroups {
  readonly version: 1 | 2 = statfsSync(ROOT).type === CGROUP2_MAGIC ? 2 : 1
  readonly hybridMount: string | undefined =
    this.version === 1 && hasControllers(`${ROOT}/unified`) ? `${ROOT}/unified` : undefined

  readonly #hierarchies = hierarchies(this.version)
  readonly #ownProcesses = ownProcesses(this.version)
  #preparing: Promise<void> | undefined
  readonly hasBlockWeight: boolean = this.version === 2 ? this.has('blkio') : existsSync(`${ROOT}/blkio/blkio.weight`)

  readonly hasSwapLimit: boolean =
    this.version === 1 ? existsSync(`${ROOT}/memory/memory.memsw.limit_in_bytes`) : countsSwap(ROOT)

  has(controller: CgroupController): boolean {
    if (this.version === 1) return this.#hierarchies.mounted.includes(join(ROOT, controller))
    return (this.#readFile(join(ROOT, 'cgroup.controllers')) ?? '')
      .split(/\s+/)
      .includes(controller === 'blkio' ? 'io' : controller)
  }

  filePath(cgroup: string, controller: CgroupController, file: string): string {
    return join(this.#directory(cgroup, controller), file)
  }

  read(cgroup: string, controller: CgroupController, file: string): string | undefined {
    return this.#readFile(this.filePath(cgroup, controller, file))
  }

  write(cgroup: string, controller: CgroupController, file: string, text: string): void {
    try {
      writeFileSync(this.filePath(cgroup, controller, file), text)
    } catch (error) {
      throw new ShoalError(
        'internal',
        'cgroup-write-failed',
        `cannot write ${text} to ${file} of cgroup ${cgroup}: ${messageOf(error)}`,
        { cause: error },
      )
    }
  }

  async writeSlowly(cgroup: string, controller: CgroupController, file: string, text: string): Promise<void> {
    await writeFile(this.filePath(cgroup, controller, file), text)
  }

  create(cgroup: string, controllers: readonly CgroupController[]): void {
    for (const controller of controllers) mkdirSync(this.#directory(cgroup, controller), { recursive: true })
    if (this.version === 1 || controllers.length === 0) return
    // In version 2 a cgroup has the controllers that its parent hands down.
    let parent = ROOT
    for (const name of cgroup.split('/').filter(part => part !== '')) {
      writeFileSync(join(parent, 'cgroup.subtree_control'), controllers.map(each => `+${each}`).join(' '))
      parent = join(parent, name)
    }
  }

  memoryKills(): number {
    return Number(/\noom_kill (\d+)/.exec(this.#readFile('/proc/vmstat') ?? '')?.[1] ?? 0)
  }

  pids(cgroup: string): readonly number[] {
    return this.#pidsBelow(this.#directory(cgroup, this.version === 2 || this.has('pids') ? 'pids' : 'systemd'))
  }

  #pidsBelow(directory: string): readonly number[] {
    const own = (this.#readFile(join(directory, 'cgroup.procs')) ?? '')
      .split('\n')
      .filter(line => line !== '')
      .map(Number)
    return [...own, ...foldersIn(directory).flatMap(child => this.#pidsBelow(join(directory, child)))]
  }

  async prepareMove(): Promise<void> {
    // Moves this process to where it is. The kernel waits before it looks at what moves, and not again soon after.
    this.#preparing ??= writeFile(this.#ownProcesses, '0').finally(() => (this.#preparing = undefined))
    await this.#preparing.catch(() => undefined)
  }

  async remove(cgroup: string): Promise<boolean> {
    const { mounted, plain } = this.#hierarchies
    const removed = await Promise.all(mounted.map(root => removeTree(join(root, cgroup))))
    // Without a mounted hierarchy, crun creates plain folders and files at the mount point (D-255).
    await Promise.all(plain.map(root => rm(join(root, cgroup), { recursive: true, force: true })))
    return removed.every(done => done)
  }

  #directory(cgroup: string, controller: CgroupController | 'systemd'): string {
    return this.version === 2 ? join(ROOT, cgroup) : join(ROOT, controller, cgroup)
  }

  #readFile(path: string): string | undefined {
    try {
      return readFileSync(path, 'utf8')
    } catch {
      return undefined
    }
  }
}

/** The list of processes of this process's cgroup: cgroups(7), /proc/PID/cgroup. */
function ownProcesses(version: 1 | 2): string {
  const lines = readFileSync('/proc/self/cgroup', 'utf8').split('\n')
  const name = version === 2 ? '0::' : ':name=systemd:'
  const own = lines.find(line => line.includes(name))?.split(name)[1] ?? ''
  return join(ROOT, version === 2 ? '' : 'systemd', own, 'cgroup.procs')
}

/** On a hybrid machine crun only sees version 1; runc sees both. */
function hierarchies(version: 1 | 2): { readonly mounted: readonly string[]; readonly plain: readonly string[] } {
  if (version === 2) return { mounted: [ROOT], plain: [] }
  const known = [...CONTROLLERS, 'systemd', 'unified', 'net_cls', 'net_prio', 'perf_event', 'hugetlb', 'rdma', 'misc']
    .map(name => join(ROOT, name))
    .filter(existsSync)
  const isMounted = (root: string): boolean => [CGROUP_MAGIC, CGROUP2_MAGIC].includes(statfsSync(root).type)
  return { mounted: known.filter(isMounted), plain: known.filter(root => !isMounted(root)) }
}

/**
 * The root cgroup of version 2 has no limits, so a child with a memory limit is checked. Without any child, swap
 * accounting is assumed, as current kernels have it.
 */
function countsSwap(root: string): boolean {
  const limited = foldersIn(root).find(name => existsSync(join(root, name, 'memory.max')))
  return limited === undefined || existsSync(join(root, limited, 'memory.swap.max'))
}

/** Empty if the directory does not exist. */
function foldersIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap(entry => (entry.isDirectory() ? [entry.name] : []))
  } catch {
    return []
  }
}

function hasControllers(mount: string): boolean {
  try {
    return readFileSync(`${mount}/cgroup.controllers`, 'utf8').trim() !== ''
  } catch {
    return false
  }
}

/** Removes a cgroup and its descendants, which a container may create. Returns false if one is busy. */
async function removeTree(directory: string): Promise<boolean> {
  if (await removeOne(directory)) return true
  const children = (await readdir(directory, { withFileTypes: true }).catch(() => [])).filter(entry =>
    entry.isDirectory(),
  )
  for (const child of children) if (!(await removeTree(join(directory, child.name)))) return false
  return children.length > 0 && removeOne(directory)
}

async function removeOne(directory: string): Promise<boolean> {
  try {
    await rmdir(directory)
    return true
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    if (code === 'ENOENT') return true
    if (code === 'EBUSY' || code === 'ENOTEMPTY') return false
    throw error
  }
}
