/**
 * Takes one piece out of the stock and writes down who gets it, both or neither. No lock is needed: if somebody else
 * has changed the stock in between, the function runs again.
 * @returns whether there was one left
 */
export const order = (citizen, item, buyer) =>
  citizen.atomically(async (tx) => {
    const stock = citizen.json('stock/').in(tx)
    const { value: left } = await stock.get(item)
    if (left === null || left < 1) return false
    stock.put(item, left - 1)
    tx.put(`orders/${buyer}`, item)
    return true
  })
