/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geodesic.c: the shortest path between two points of the WGS84 ellipsoid.
 *
 * Source: Karney, "Algorithms for geodesics", Journal of Geodesy 87 (2013), for the integrals and
 *   for the arrangement in which the longitude reached grows with the starting azimuth.
 * Idea: a geodesic maps to a great circle of an auxiliary sphere. With beta the reduced latitude,
 *   alpha the azimuth (alpha0 at the equator), sigma the arc and omega the longitude on that
 *   sphere, and u = e'^2 cos^2(alpha0) sin^2(sigma):
 *
 *     distance  = b * integral of sqrt(1 + u)
 *     longitude = omega - f sin(alpha0) * integral of (2 - f) / (1 + (1 - f) sqrt(1 + u))
 *
 *   Since u < 0.007, we expand the integrands in powers of u and integrate the powers of
 *   sin(sigma) by their recurrence. Newton's method finds the azimuth that reaches the wanted
 *   longitude. It keeps a bracket and bisects it when a step leaves it, so it also converges for
 *   nearly antipodal points, where Vincenty's iteration does not.
 */
#include "index/geo/geometry/measure.h"

enum { TERMS = 7, NEWTON_STEPS_MAX = 20, STEPS_MAX = 200 };

#define E2 (WGS84_F * (2 - WGS84_F)) /* eccentricity, squared */
#define EP2 (E2 / (1 - E2))          /* second eccentricity, squared */

/* Taylor coefficients of sqrt(1 + u). */
static const double root_series[TERMS] = {1,          1.0 / 2,   -1.0 / 8,    1.0 / 16,
                                          -5.0 / 128, 7.0 / 256, -21.0 / 1024};

struct angle {
    double sin, cos;
};

/* The problem, mirrored so that beta1 <= 0, |beta2| <= |beta1| and 0 <= lambda <= pi. */
struct problem {
    struct angle beta1, beta2;
    double lambda;
    double area_sign; /* undoes the mirroring */
    double longitude_series[TERMS];
};

/* The geodesic that leaves point 1 at some azimuth, up to where it reaches the latitude of 2. */
struct trace {
    struct angle alpha0, alpha1, alpha2, sigma1, sigma2; /* alpha2 is not normalized */
    double integrals[TERMS];                             /* of u^n over sigma */
    double omega;
    double lag; /* omega minus the longitude */
};

static struct angle angle_of(double sine, double cosine)
{
    double length = geo_hypot(sine, cosine);

    return (struct angle){sine / length, cosine / length};
}

/* b - a, which is known to lie between 0 and pi. */
static double angle_between(struct angle a, struct angle b)
{
    return atan2(geo_max(a.cos * b.sin - a.sin * b.cos, 0), a.cos * b.cos + a.sin * b.sin);
}

static struct angle reduced_latitude(double degrees)
{
    double s, c;

    /* Within a nanometre of the equator is on it. At a pole, keep the azimuth meaningful. */
    sdb__sphere_sincos(fabs(degrees) < 1e-14 ? 0 : degrees, &s, &c);
    return angle_of((1 - WGS84_F) * s, geo_max(c, 1e-100));
}

static struct problem arrange(struct geo_xy a, struct geo_xy b)
{
    double step = sphere_longitude_step(a.x, b.x);
    double far = fabs(a.y) < fabs(b.y) ? b.y : a.y, near = fabs(a.y) < fabs(b.y) ? a.y : b.y;
    double mirror = far > 0 ? -1 : 1;
    struct problem p = {reduced_latitude(mirror * far), reduced_latitude(mirror * near),
                        fabs(step) * GEO_DEGREE, step < 0 ? -mirror : mirror, {1}};

    /* The integrand is 1 / (1 + q (sqrt(1 + u) - 1)), with q = (1 - f) / (2 - f). */
    for (unsigned n = 1; n < TERMS; n++)
        for (unsigned k = 1; k <= n; k++)
            p.longitude_series[n] -=
                (1 - WGS84_F) / (2 - WGS84_F) * root_series[k] * p.longitude_series[n - k];
    return p;
}

static double integrate(const struct trace *t, const double series[TERMS])
{
    double sum = 0;

    for (unsigned n = TERMS; n--;) sum += series[n] * t->integrals[n];
    return sum;
}

static void integrate_powers(struct trace *t)
{
    double k2 = EP2 * t->alpha0.cos * t->alpha0.cos, scale = 1;
    double end1 = t->sigma1.sin * t->sigma1.cos, end2 = t->sigma2.sin * t->sigma2.cos;
    double integral = angle_between(t->sigma1, t->sigma2);

    t->integrals[0] = integral;
    for (unsigned n = 1; n < TERMS; n++) {
        integral = ((2 * n - 1) * integral - (end2 - end1)) * (0.5 / n);
        scale *= k2;
        t->integrals[n] = scale * integral;
        end1 *= t->sigma1.sin * t->sigma1.sin;
        end2 *= t->sigma2.sin * t->sigma2.sin;
    }
}

static void follow(const struct problem *p, struct angle alpha1, struct trace *t)
{
    struct angle b1 = p->beta1, b2 = p->beta2;
    /* cos^2(beta2) - cos^2(beta1), in whichever form cancels less. */
    double widening = b1.cos < -b1.sin ? (b2.cos - b1.cos) * (b2.cos + b1.cos)
                                       : (b1.sin - b2.sin) * (b1.sin + b2.sin);
    double north1, north2; /* cos(alpha) cos(beta) at both ends */

    if (b1.sin == 0 && alpha1.cos == 0) alpha1.cos = -1e-100; /* leave the equator */
    north1 = alpha1.cos * b1.cos;
    north2 = widening > 0 ? sqrt(north1 * north1 + widening) : fabs(north1);
    t->alpha0 = (struct angle){alpha1.sin * b1.cos, geo_hypot(alpha1.cos, alpha1.sin * b1.sin)};
    t->alpha1 = alpha1;
    t->alpha2 = (struct angle){t->alpha0.sin, north2};
    t->sigma1 = angle_of(b1.sin, north1);
    t->sigma2 = angle_of(b2.sin, north2);
    integrate_powers(t);
    t->omega = angle_between((struct angle){t->alpha0.sin * b1.sin, north1},
                             (struct angle){t->alpha0.sin * b2.sin, north2});
    t->lag = WGS84_F * t->alpha0.sin * integrate(t, p->longitude_series);
}

/* The derivative of the longitude by alpha1, from the reduced length. It may be NaN or infinite. */
static double slope(const struct problem *p, const struct trace *t)
{
    /* u / sqrt(1 + u) */
    static const double series[TERMS] = {0, 1, -1.0 / 2, 3.0 / 8, -5.0 / 16, 35.0 / 128, 0};
    struct angle s1 = t->sigma1, s2 = t->sigma2;
    double reduced = sqrt(1 + EP2 * p->beta2.sin * p->beta2.sin) * s1.cos * s2.sin -
                     sqrt(1 + EP2 * p->beta1.sin * p->beta1.sin) * s1.sin * s2.cos -
                     s1.cos * s2.cos * integrate(t, series);

    return (1 - WGS84_F) * reduced / t->alpha2.cos;
}

/* The unknown is alpha1 - pi/2, which keeps its precision for paths along the equator. */
static void solve(const struct problem *p, struct trace *t)
{
    struct angle b1 = p->beta1, b2 = p->beta2;
    double mean_cos = (b1.cos + b2.cos) / 2, low = -GEO_PI / 2, high = GEO_PI / 2, turn;
    double omega = geo_min(p->lambda / sqrt(1 - E2 * mean_cos * mean_cos), GEO_PI);

    if (p->lambda == 0 || p->lambda >= GEO_PI || b1.cos < 1e-99) { /* along a meridian */
        follow(p, (struct angle){0, p->lambda >= GEO_PI ? -1 : 1}, t);
        return;
    }
    turn = atan2(b1.sin * b2.cos * cos(omega) - b1.cos * b2.sin, b2.cos * sin(omega));
    for (unsigned step = 0; step < STEPS_MAX; step++) {
        double error, next;

        follow(p, (struct angle){cos(turn), -sin(turn)}, t);
        error = t->omega - t->lag - p->lambda;
        if (fabs(error) < 1e-15) return;
        if (error > 0) high = turn;
        else low = turn;
        next = turn - error / slope(p, t);
        if (step >= NEWTON_STEPS_MAX || !(next > low && next < high)) next = (low + high) / 2;
        if (next <= low || next >= high) return; /* no double lies between them */
        turn = next;
    }
}

static bool follows_equator(const struct problem *p)
{
    return p->beta1.sin == 0 && p->lambda <= (1 - WGS84_F) * GEO_PI;
}

double sdb__geodesic_distance(struct geo_xy a, struct geo_xy b)
{
    struct problem p = arrange(a, b);
    struct trace t;

    if (follows_equator(&p)) return WGS84_A * p.lambda;
    if (a.y == b.y && (p.lambda == 0 || fabs(a.y) >= 90)) return 0;
    solve(&p, &t);
    return WGS84_B * geo_max(integrate(&t, root_series), 0);
}

/* ---- area --------------------------------------------------------------------------------- */

double sdb__geodesic_authalic_square(void)
{
    return (WGS84_A * WGS84_A + WGS84_B * WGS84_B * atanh(sqrt(E2)) / sqrt(E2)) / 2;
}

/*
 * The integral of sin(sigma) (T(e'^2) - T(u)) / (e'^2 - u), which the paper calls -2 I4, where
 * T(x) = x + sqrt(1 + 1/x) asinh(sqrt(x)).
 */
static double area_integral(const struct trace *t)
{
    /* Taylor coefficients of T, from the linear one on. */
    static const double series[TERMS] = {4.0 / 3,      -2.0 / 15,     8.0 / 105,     -16.0 / 315,
                                         128.0 / 3465, -256.0 / 9009, 1024.0 / 45045};
    double quotient[TERMS], k2 = EP2 * t->alpha0.cos * t->alpha0.cos, scale = 1, sum = 0;
    double end1 = t->sigma1.cos, end2 = t->sigma2.cos, integral = 0;

    quotient[TERMS - 1] = series[TERMS - 1];
    for (unsigned n = TERMS - 1; n--;) quotient[n] = series[n] + EP2 * quotient[n + 1];
    for (unsigned n = 0; n < TERMS; n++) {
        integral = (2 * n * integral - (end2 - end1)) / (2 * n + 1); /* of sin^(2n + 1) */
        sum += quotient[n] * scale * integral;
        scale *= k2;
        end1 *= t->sigma1.sin * t->sigma1.sin;
        end2 *= t->sigma2.sin * t->sigma2.sin;
    }
    return sum;
}

/* alpha2 - alpha1. For short edges the half-angle formula avoids the cancellation. */
static double azimuth_change(const struct problem *p, const struct trace *t)
{
    double omega = p->lambda + t->lag;
    double tan1 = p->beta1.sin / (1 + p->beta1.cos), tan2 = p->beta2.sin / (1 + p->beta2.cos);

    if (p->lambda == 0) return 0;
    if (p->lambda >= GEO_PI || p->beta1.cos < 1e-99) return -p->lambda; /* through the pole */
    if (omega < 0.75 * GEO_PI && p->beta2.sin - p->beta1.sin < 1.75)
        return 2 * atan2(sin(omega / 2) * (tan1 + tan2), cos(omega / 2) * (1 + tan1 * tan2));
    return atan2(t->alpha2.sin, t->alpha2.cos) - atan2(t->alpha1.sin, t->alpha1.cos);
}

double sdb__geodesic_edge_area(struct geo_xy a, struct geo_xy b)
{
    struct problem p = arrange(a, b);
    struct trace t;

    if (follows_equator(&p)) return 0;
    solve(&p, &t);
    return p.area_sign *
           (sdb__geodesic_authalic_square() * azimuth_change(&p, &t) -
            E2 * WGS84_A * WGS84_A / 2 * t.alpha0.cos * t.alpha0.sin * area_integral(&t));
}
