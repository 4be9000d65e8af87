/* SPDX-License-Identifier: Apache-2.0 */
/* geo_engine_boost.cpp: Boost.Geometry's R*-tree, in memory, with 16 entries a node. */
#include <boost/geometry/algorithms/distance.hpp>
#include <boost/geometry/geometries/box.hpp>
#include <boost/geometry/geometries/point.hpp>
#include <boost/geometry/index/rtree.hpp>
#include <boost/geometry/strategies/strategies.hpp>
#include <boost/iterator/function_output_iterator.hpp>
#include <vector>

extern "C" {
#include "bench/models/geo/geo_bench.h"
}

namespace {

namespace bg = boost::geometry;

uint64_t allocated;

template <class T> struct counting_allocator {
    using value_type = T;
    counting_allocator() = default;
    template <class U> counting_allocator(const counting_allocator<U> &) {}
    T *allocate(size_t n)
    {
        allocated += n * sizeof(T);
        return std::allocator<T>().allocate(n);
    }
    void deallocate(T *memory, size_t n)
    {
        allocated -= n * sizeof(T);
        std::allocator<T>().deallocate(memory, n);
    }
    template <class U> bool operator==(const counting_allocator<U> &) const { return true; }
    template <class U> bool operator!=(const counting_allocator<U> &) const { return false; }
};

using point = bg::model::point<float, 2, bg::cs::cartesian>;
using box = bg::model::box<point>;
using entry = std::pair<box, int64_t>;
using tree = bg::index::rtree<entry, bg::index::rstar<16>, bg::index::indexable<entry>,
                              bg::index::equal_to<entry>, counting_allocator<entry>>;

box box_of(const rectangle &r) { return box({r.min_x, r.min_y}, {r.max_x, r.max_y}); }

void *open_tree(const char *) { return new tree; }

void insert(void *self, const rectangle *rectangles, size_t first, size_t count)
{
    for (size_t i = first; i < first + count; i++)
        static_cast<tree *>(self)->insert({box_of(rectangles[i]), i + 1});
}

/* The benchmark calls it once, on an empty tree. */
void pack(void *self, const rectangle *rectangles, size_t first, size_t count)
{
    std::vector<entry> entries;

    entries.reserve(count);
    for (size_t i = first; i < first + count; i++) entries.push_back({box_of(rectangles[i]), i + 1});
    *static_cast<tree *>(self) = tree(entries);
}

void window(void *self, const rectangle *w, geo_answer *answer)
{
    int64_t sum = 0;
    auto add = [&](const entry &e) { sum += e.second; };

    answer->count += static_cast<tree *>(self)->query(bg::index::intersects(box_of(*w)),
                                                      boost::make_function_output_iterator(add));
    answer->sum += static_cast<double>(sum);
}

void nearest(void *self, float x, float y, unsigned k, geo_answer *answer)
{
    const point from(x, y);
    auto add = [&](const entry &e) { answer->sum += bg::distance(from, e.first); };

    answer->count += static_cast<tree *>(self)->query(bg::index::nearest(from, k),
                                                      boost::make_function_output_iterator(add));
}

uint64_t close_tree(void *self)
{
    const uint64_t bytes = allocated;

    delete static_cast<tree *>(self);
    return bytes;
}

} // namespace

extern "C" const geo_engine geo_boost[2] = {
    {"Boost", false, open_tree, insert, window, nearest, nullptr, close_tree},
    {"Boost, packed", false, open_tree, pack, window, nearest, nullptr, close_tree}};
