/**
 * Entries of a leaf, and children of a branch. A change copies one of each level: small ones are faster to copy, large
 * ones need fewer levels.
 */
const LEAF_MAX = 64
const BRANCH_MAX = 32

/** Identifies a series of changes, which modifies the nodes that it has copied or created in place. */
export type Edit = object

interface Keys {
  /** The first key of each child, or the key of each value. Trees share this array until one of them changes it. */
  keys: string[]
  /** headOf() each key, shared likewise. A search reads these, since each key of a large map is a miss of the cache. */
  heads: number[]
  keysEdit: Edit | undefined
  readonly edit: Edit | undefined
}
interface Leaf<V> extends Keys {
  readonly values: V[]
}
interface Branch<V> extends Keys {
  readonly children: Tree<V>[]
}
type Tree<V> = Leaf<V> | Branch<V>

/**
 * An immutable map in order of its keys (compared as UTF-16 code units), as a tree. set() and delete() return a new map
 * that shares all but one path with the old one: with a million entries a change copies some hundred pointers. Changes
 * with the same `edit` copy each path once, and invalidate the maps between them: only the last one may be read.
 */
export class SortedMap<V> {
  readonly size: number
  readonly #root: Tree<V>
  #values: readonly V[] | undefined

  private constructor(root: Tree<V>, size: number) {
    this.#root = root
    this.size = size
  }

  static empty<V>(): SortedMap<V> {
    return new SortedMap<V>({ keys: [], heads: [], keysEdit: undefined, edit: undefined, values: [] }, 0)
  }

  /** Creates a map from entries in any order, each key once. Much faster than repeated set(). */
  static of<V>(entries: readonly (readonly [key: string, value: V])[]): SortedMap<V> {
    if (entries.length === 0) return SortedMap.empty()
    const sorted = [...entries].sort(([a], [b]) => (a < b ? -1 : 1))
    let level: readonly Tree<V>[] = inParts(sorted, LEAF_MAX).map(part => ({
      keys: part.map(([key]) => key),
      heads: part.map(([key]) => headOf(key)),
      keysEdit: undefined,
      edit: undefined,
      values: part.map(([, value]) => value),
    }))
    while (level.length > 1) level = inParts(level, BRANCH_MAX).map(children => branchOf(children, undefined))
    return new SortedMap(level[0] as Tree<V>, sorted.length)
  }

  get(key: string): V | undefined {
    const leaf = this.#leafOf(key)
    const at = search(leaf, key)
    return at < 0 ? undefined : leaf.values[at]
  }

  set(key: string, value: V, edit: Edit = {}): SortedMap<V> {
    const root = editable(this.#root, edit)
    const outcome = insert(root, key, value, true, edit)
    if (typeof outcome === 'boolean') return new SortedMap(root, this.size + (outcome ? 1 : 0))
    return new SortedMap(branchOf([root, outcome], edit), this.size + 1)
  }

  delete(key: string, edit: Edit = {}): SortedMap<V> {
    if (!this.#has(key)) return this
    if (this.size === 1) return SortedMap.empty()
    let root = editable(this.#root, edit)
    remove(root, key, edit)
    while ('children' in root && root.children.length === 1) root = root.children[0] as Tree<V>
    return new SortedMap(root, this.size - 1)
  }

  /** All values in order of key. Cached. */
  values(): readonly V[] {
    return (this.#values ??= collect(this.#root, []))
  }

  /** Iterates over the values in order of key, without a list of them. */
  [Symbol.iterator](): Iterator<V> {
    return valuesOf(this.#root)
  }

  /** Entries with key >= `from`, in order. */
  entriesFrom(from: string): Iterable<readonly [key: string, value: V]> {
    return entriesOf(this.#root, from)
  }

  /** Also true for a value that is undefined. */
  #has(key: string): boolean {
    return search(this.#leafOf(key), key) >= 0
  }

  #leafOf(key: string): Leaf<V> {
    let tree = this.#root
    while ('children' in tree) tree = tree.children[childAt(tree, key)] as Tree<V>
    return tree
  }
}

function branchOf<V>(children: readonly Tree<V>[], edit: Edit | undefined): Branch<V> {
  return {
    keys: children.map(child => child.keys[0] as string),
    heads: children.map(child => child.heads[0] as number),
    keysEdit: edit,
    edit,
    children: [...children],
  }
}

function inParts<T>(items: readonly T[], countMax: number): readonly (readonly T[])[] {
  const parts: (readonly T[])[] = []
  for (let at = 0; at < items.length; at += countMax) parts.push(items.slice(at, at + countMax))
  return parts
}

/** The tree itself if this edit owns it, else a copy that it owns. */
function editable<V>(tree: Tree<V>, edit: Edit): Tree<V> {
  if (tree.edit === edit) return tree
  const { keys, heads } = tree
  return 'children' in tree
    ? { keys, heads, keysEdit: undefined, edit, children: tree.children.slice() }
    : { keys, heads, keysEdit: undefined, edit, values: tree.values.slice() }
}

/** Makes keys and heads arrays that may be changed. @param tree owned by the edit */
function ownKeys(tree: Keys): void {
  if (tree.keysEdit === tree.edit) return
  tree.keys = tree.keys.slice()
  tree.heads = tree.heads.slice()
  tree.keysEdit = tree.edit
}

function setKey(tree: Keys, at: number, key: string): void {
  if (tree.keys[at] === key) return
  ownKeys(tree)
  tree.keys[at] = key
  tree.heads[at] = headOf(key)
}

/** Copies, because an array that grows in place takes half as much again. */
function insertKey(tree: Keys, at: number, key: string): void {
  tree.keys = tree.keys.toSpliced(at, 0, key)
  tree.heads = tree.heads.toSpliced(at, 0, headOf(key))
  tree.keysEdit = tree.edit
}

function removeKey(tree: Keys, at: number): void {
  ownKeys(tree)
  tree.keys.splice(at, 1)
  tree.heads.splice(at, 1)
}

/**
 * @param tree owned by the edit
 * @param isLast whether no tree follows
 * @returns whether the key is new, or the second part if the tree had to be split
 */
function insert<V>(tree: Tree<V>, key: string, value: V, isLast: boolean, edit: Edit): boolean | Tree<V> {
  if (!('children' in tree)) {
    const at = search(tree, key)
    if (at >= 0) {
      tree.values[at] = value
      return false
    }
    insertKey(tree, ~at, key)
    tree.values.splice(~at, 0, value)
  } else {
    const at = childAt(tree, key)
    const child = editable(tree.children[at] as Tree<V>, edit)
    const outcome = insert(child, key, value, isLast && at === tree.children.length - 1, edit)
    tree.children[at] = child
    if (outcome !== false) setKey(tree, at, child.keys[0] as string)
    if (typeof outcome === 'boolean') return outcome
    insertKey(tree, at + 1, outcome.keys[0] as string)
    tree.children.splice(at + 1, 0, outcome)
  }
  return cutOff(tree, isLast, edit) ?? true
}

/**
 * Splits a tree that is too long in half. At the end of the map it splits off only the last entry, so that keys added
 * in order leave full trees.
 */
function cutOff<V>(tree: Tree<V>, isLast: boolean, edit: Edit): Tree<V> | undefined {
  const { length } = tree.keys
  if (length <= ('children' in tree ? BRANCH_MAX : LEAF_MAX)) return undefined
  const from = isLast ? length - 1 : length >>> 1
  ownKeys(tree)
  const keys = tree.keys.splice(from)
  const heads = tree.heads.splice(from)
  return 'children' in tree
    ? { keys, heads, keysEdit: edit, edit, children: tree.children.splice(from) }
    : { keys, heads, keysEdit: edit, edit, values: tree.values.splice(from) }
}

/** @param tree owned by the edit; has the key */
function remove<V>(tree: Tree<V>, key: string, edit: Edit): void {
  if (!('children' in tree)) {
    const at = search(tree, key)
    removeKey(tree, at)
    tree.values.splice(at, 1)
    return
  }
  const at = childAt(tree, key)
  const child = editable(tree.children[at] as Tree<V>, edit)
  remove(child, key, edit)
  if (child.keys.length === 0) {
    removeKey(tree, at)
    tree.children.splice(at, 1)
    return
  }
  tree.children[at] = child
  setKey(tree, at, child.keys[0] as string)
  const next = tree.children[at + 1]
  if (next === undefined || !takesIn(child, next)) return
  removeKey(tree, at + 1)
  tree.children.splice(at + 1, 1)
}

/** Merges small neighbours, so that many removals do not leave a long list of tiny trees. */
function takesIn<V>(tree: Tree<V>, next: Tree<V>): boolean {
  const length = tree.keys.length + next.keys.length
  if ('children' in tree && 'children' in next) {
    if (length > BRANCH_MAX / 2) return false
    tree.children.push(...next.children)
  } else if (!('children' in tree) && !('children' in next)) {
    if (length > LEAF_MAX / 2) return false
    tree.values.push(...next.values)
  } else return false
  ownKeys(tree)
  tree.keys.push(...next.keys)
  tree.heads.push(...next.heads)
  return true
}

function collect<V>(tree: Tree<V>, into: V[]): V[] {
  if ('children' in tree) for (const child of tree.children) collect(child, into)
  else for (const value of tree.values) into.push(value)
  return into
}

function* valuesOf<V>(tree: Tree<V>): Generator<V, undefined> {
  if ('children' in tree) for (const child of tree.children) yield* valuesOf(child)
  else yield* tree.values
}

function* entriesOf<V>(tree: Tree<V>, from: string): Generator<readonly [key: string, value: V]> {
  if ('children' in tree) {
    for (let at = childAt(tree, from); at < tree.children.length; at++)
      yield* entriesOf(tree.children[at] as Tree<V>, from)
    return
  }
  const found = search(tree, from)
  for (let at = found < 0 ? ~found : found; at < tree.keys.length; at++)
    yield [tree.keys[at] as string, tree.values[at] as V]
}

/** The last child that starts at or before `key`, else the first. */
function childAt<V>(branch: Branch<V>, key: string): number {
  const at = search(branch, key)
  return at >= 0 ? at : Math.max(0, ~at - 1)
}

/** Position of the key. If it is missing, the complement (~) of the position where it belongs. */
function search({ keys, heads }: Keys, key: string): number {
  const head = headOf(key)
  let low = 0
  let high = heads.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const other = heads[middle] as number
    if (other === head && keys[middle] === key) return middle
    if (other === head ? (keys[middle] as string) < key : other < head) low = middle + 1
    else high = middle
  }
  return ~low
}

/** The first four characters as a small integer, which is never less for a greater key. */
function headOf(key: string): number {
  let head = 0
  for (let at = 0, code = 0; at < 4; at++) {
    // All characters beyond ASCII count as one, so those after it must not count.
    if (code < 127) code = at < key.length ? Math.min(127, key.charCodeAt(at)) : 0
    head = (head << 7) | code
  }
  return head
}
