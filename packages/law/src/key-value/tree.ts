import sortedBtree from 'sorted-btree'
import { bulkLoad } from 'sorted-btree/extended/bulkLoad.js'

/**
 * `BTree` is the default export of a CommonJS module. Node imports the module object instead, while the tests'
 * transform imports the class.
 */
const BTree = sortedBtree.default ?? sortedBtree

/** A node of sorted-btree, which does not export this type. Tests compare the counted bytes with the real heap. */
interface Node<K> {
  readonly keys: readonly K[]
  readonly values: readonly unknown[]
  readonly children?: readonly Node<K>[]
  /** Whether a copy may share this node, and with it the whole subtree. */
  readonly isShared?: boolean
  /** With `failXor` 0, returns the index at which the key is or belongs. */
  indexOf(key: K, failXor: number, compare: (a: K, b: K) => number): number
}

/** V8's memory for a node with its two arrays, including their spare capacity, and for each key in it. */
const NODE_BYTES = 400
const SLOT_BYTES = 16

/** The load factor that takes the least memory. */
const FULL_NODES = 1

const bytesOf = <K>({ keys }: Node<K>): number => NODE_BYTES + SLOT_BYTES * keys.length

function* leavesBelow<K>({ keys, values, children }: Node<K>): Generator<readonly unknown[], undefined> {
  if (children !== undefined) for (const child of children) yield* leavesBelow(child)
  // Skip an empty leaf, whose `values` array is shared with other trees.
  else if (keys.length > 0) yield values
}

/**
 * A copy-on-write sorted map that is copied in constant time, and counts the memory that copies retain. A copy shares
 * all nodes. A write replaces the shared nodes on the path to its key, and the copy keeps the old ones. So even a write
 * of a few bytes can cost about 1 KiB.
 */
export class Tree<K, V> extends BTree<K, V> {
  /** The total size of the nodes that were replaced while a copy may have shared them. */
  replacedBytes = 0
  private wasCopied = false

  constructor(compare: (a: K, b: K) => number, nodeSize?: number) {
    super(undefined, compare, nodeSize)
  }

  /** Fills an empty tree as {@link set} would, but without any search if the keys ascend. */
  load(keys: K[], values: V[]): void {
    try {
      Object.assign(this, bulkLoad(keys, values, this.maxNodeSize, this._compare, FULL_NODES))
    } catch {
      // `bulkLoad` throws if the keys are unsorted or duplicated.
      for (const [at, key] of keys.entries()) this.set(key, values[at] as V)
    }
  }

  copy(): Tree<K, V> {
    this.wasCopied = true
    return Object.assign(new Tree<K, V>(this._compare, this.maxNodeSize), this.clone())
  }

  /**
   * Yields the values in order, one leaf at a time. Do not use it on a tree whose values are all undefined, since
   * sorted-btree then stores no values.
   */
  leaves(): Iterable<readonly V[]> {
    return leavesBelow(Reflect.get(this, '_root')) as Iterable<readonly V[]>
  }

  override set(key: K, value: V): boolean {
    if (this.wasCopied) this.countWayTo(key)
    return super.set(key, value)
  }

  override delete(key: K): boolean {
    if (this.wasCopied) this.countWayTo(key)
    return super.delete(key)
  }

  private countWayTo(key: K): void {
    let node: Node<K> | undefined = Reflect.get(this, '_root')
    let isShared = false
    while (node !== undefined) {
      isShared ||= node.isShared === true
      if (isShared) this.replacedBytes += bytesOf(node)
      const children: Node<K>['children'] = node.children
      if (children === undefined) return
      const at = Math.min(node.indexOf(key, 0, this._compare), children.length - 1)
      node = children[at]
      if (node?.keys.length !== this.maxNodeSize) continue
      // A full node shifts a key to a sibling with free space, so that sibling is replaced too.
      const neighbour = [children[at - 1], children[at + 1]].find((one) => one && one.keys.length < this.maxNodeSize)
      if (neighbour !== undefined && (isShared || neighbour.isShared)) this.replacedBytes += bytesOf(neighbour)
    }
  }
}
