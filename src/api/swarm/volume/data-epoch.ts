/** A record has epoch 0 until its first task starts. The same data, on the same node, is then epoch 1. */
export function dataEpoch({ epoch }: { readonly epoch: number }): number {
  return Math.max(epoch, 1)
}
