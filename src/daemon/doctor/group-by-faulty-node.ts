/** A broken path from one node to another. */
export interface BrokenPath<Node> {
  readonly from: Node
  readonly to: Node
}

/**
 * Attributes broken paths to as few nodes as possible, the one with the most first.
 * @param score how strongly a broken path indicates a fault of one of its two nodes
 */
export function groupByFaultyNode<Node>(
  breaks: readonly BrokenPath<Node>[],
  score: (of: BrokenPath<Node>, node: Node) => number,
): readonly { readonly node: Node; readonly breaks: readonly BrokenPath<Node>[] }[] {
  const groups: { readonly node: Node; readonly breaks: readonly BrokenPath<Node>[] }[] = []
  let left = breaks
  while (left.length > 0) {
    const scores = new Map<Node, number>()
    for (const each of left)
      for (const node of [each.from, each.to]) scores.set(node, (scores.get(node) ?? 0) + score(each, node))
    const [[node] = []] = [...scores].sort(([, a], [, b]) => b - a)
    if (node === undefined) break
    groups.push({ node, breaks: left.filter(({ from, to }) => from === node || to === node) })
    left = left.filter(({ from, to }) => from !== node && to !== node)
  }
  return groups
}
