"""The size of a server's database."""

import pytest

from wavetank.model.etcd.backend import DbFile, size_in_use
from wavetank.model.etcd.mvcc import Store
from wavetank.model.etcd.records import backend_records


@pytest.mark.parametrize("compacted", range(7))
def test_the_size_in_use_is_that_of_the_records(compacted):
    store = Store().put("a", "1").put("b", "22").put("a", "333").delete("b").put("b", "4444")
    store = store.compact(compacted)
    records = backend_records(store, store.revision, compacted)
    assert size_in_use(store, DbFile()) == sum(map(len, records))
